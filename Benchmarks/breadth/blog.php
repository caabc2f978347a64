<?php
// Installs WordPress in the database blog, or lets it write posts, comments and users: blog.php PORT WORDPRESS install|ROUNDS
[, $port, $source, $work] = $argv;
foreach (['ABSPATH' => "$source/", 'DB_NAME' => 'blog', 'DB_USER' => 'root', 'DB_PASSWORD' => '', 'DB_HOST' => "127.0.0.1:$port",
    'DB_CHARSET' => 'utf8mb4', 'DB_COLLATE' => '', 'WP_HOME' => 'http://blog.example', 'WP_SITEURL' => 'http://blog.example',
    'WP_INSTALLING' => $work == 'install', 'DISABLE_WP_CRON' => true, 'WP_HTTP_BLOCK_EXTERNAL' => true] as $name => $value) {
    define($name, $value);
}
$table_prefix = 'wp_';
function wp_mail() { return true; }
function wp_new_blog_notification() {}
require ABSPATH . 'wp-settings.php';

if ($work == 'install') {
    require ABSPATH . 'wp-admin/includes/upgrade.php';
    wp_install('Blog', 'admin', 'admin@example.com', false);
    exit;
}

function words($count) {
    $words = ['the', 'garden', "isn't", 'a', 'café', 'with', '"fresh"', 'bread', 'and', 'tea,', 'open', 'until', 'six.', 'We', 'like', 'Sundays'];
    return implode(' ', array_map(fn() => $words[mt_rand(0, count($words) - 1)], range(1, $count)));
}

function article() {
    return implode("\n\n", array_map(fn() => "<!-- wp:paragraph -->\n<p>" . words(50) . "</p>\n<!-- /wp:paragraph -->", range(1, mt_rand(1, 8))));
}

mt_srand(1);
wp_set_current_user(1);
for ($round = 0; $round < $work; $round++) {
    $post = wp_insert_post(['post_title' => words(5), 'post_content' => article(), 'tags_input' => ['tag' . $round % 7, 'tag' . $round % 11]]);
    wp_update_post(['ID' => $post, 'post_content' => article(), 'post_status' => 'publish']);
    $user = wp_create_user("reader$round", 'password', "reader$round@example.com");
    WP_Session_Tokens::get_instance($user)->create(time() + 3600);
    for ($visit = 1; $visit <= 3; $visit++) {
        update_post_meta($post, 'views', $visit);
        wp_insert_comment(['comment_post_ID' => $post, 'comment_author' => "Reader $round", 'comment_content' => words(25), 'user_id' => $user]);
    }
    set_transient('latest', ['post' => $post, 'text' => words(20)], 600);
    if ($round % 5 == 4) wp_delete_post($post, true);
}
