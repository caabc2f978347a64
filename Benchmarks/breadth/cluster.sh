# The works of kingbus-ctl, the HTTP API and the proxy; sourced by scripts/bench.
#
# The site has two servers and an encrypted log, which grows from the small to the large size. db3 is a spare server, for recoveries.
# shellcheck shell=bash

# Each has the arguments of kingbus-ctl or a path, and a pattern that the result must have.
control_works=(
    "status|healthy" "primary|^db1 " "servers list|db2" "members list|n3" "replicas|127.0.0.1" "history|db2" "segments|[0-9]{6}"
    "retention show|1.0 MiB" "users list|kingbus" "archive status|file://" "export shop|db2" "export --haproxy|backend" "locate --time -1s|:[0-9]+"
    "locate --table shop.stock|shop.stock"
)
http_works=("metrics|^kingbus_" "v1/status|\"leader\"" "v1/servers|db2" "v1/primary|db1" "v1/segments|first_index" "v1/history|db2" "v1/archive|file:")
http_requests=50

# write_traffic COUNT: each time about 10 MB, in small transactions and in large rows.
write_traffic() {
    local count
    for ((count = 0; count < $1; count++)); do
        site_sql db1 "USE shop // CALL sell($(scaled 100)) // CALL write_letters($(scaled 120))"
    done
    # restore needs a transaction to stop before. No checksum covers this table.
    executed=$(site_sql db1 "INSERT INTO shop.migrations VALUES (0, NOW(6)) // SELECT @@gtid_executed")
    wait_for_replicas db1
    site_control wait --gtid "$executed" --for archive --timeout 10m >/dev/null
    wait_for_health
}

# time_control WORK BASELINE ARGUMENT…
time_control() { time_work "kingbus-ctl $1" "$2" "$programs/kingbus-ctl" "${@:3}" --admin "$(site_admin)"; }

# expect_line PATTERN
expect_line() { [ "$(count_lines "$1")" -gt 0 ] || fail "$work, $size: the result has no $1"; }

# time_requests PATH BASELINE: on one connection, because the start of curl would take most of the time.
time_requests() {
    time_work "$http_requests times GET /$1" "$2" curl --silent --show-error --fail --noproxy '*' \
        --config <(yes "url = http://127.0.0.1:$(port_of n1.admin)/$1" | head -n $http_requests)
}

time_monitoring() {
    local line words watched=''
    time_work "mysql, one query" '' sh -c "$(client_of db1) --execute='SHOW BINARY LOGS'"
    for line in "${control_works[@]}"; do
        read -r -a words <<<"${line%%|*}"
        time_control "${line%%|*}" "mysql, one query" "${words[@]}"
        expect_line "${line#*|}"
    done
    watched=$(site_processes n)
    time_requests healthz ''
    for line in "${http_works[@]}"; do
        time_requests "${line%%|*}" "$http_requests times GET /healthz"
        expect_line "${line#*|}"
    done
}

# expect_all_rows INPUT…: it must have the rows that mysqlbinlog has found at the primary.
expect_all_rows() { expect "$(count_summary_rows <("$programs/binlog-inspect" --verify --format summary "$@" 2>>"$folder/work.log"))" "${wanted[rows]}"; }

# time_reading TITLE INPUT…
time_reading() {
    time_work "binlog-inspect --format json: $1" "$baseline" "$programs/binlog-inspect" --format json "${@:2}"
    expect "$(count_json_rows)" "${wanted[rows]}"
}

time_copies() {
    local log=$folder/$site-n1 copy=$folder/copy secret=(--secret-file "$folder/secret") archive_key=(--key-file "$folder/archive.key") baseline
    local -A wanted=()
    time_mysqlbinlog "the primary's files" "$folder/$site-db1"/data/binlog.[0-9]*
    time_reading "a server" "$(url_of db1)"
    time_reading "an encrypted log" "${secret[@]}" --gtid "$executed" "$log"
    time_reading "an encrypted archive" "${archive_key[@]}" "file://$folder/archive"
    # shellcheck disable=SC2016 # the inner shell's own
    time_work "cp and sync" '' sh -c 'cp -r "$0" "$1" && sync "$1"/*' "$log/segments" "$copy"
    rm -r "$copy"
    time_control backup "cp and sync" backup "${secret[@]}" "$log" "$copy"
    expect_all_rows "${secret[@]}" "$copy"
    rm -r "$copy"
    time_control "backup --decrypt" "cp and sync" backup --decrypt "${secret[@]}" "$log" "$copy"
    expect_all_rows "$copy"
    rm -r "$copy"
    time_control "archive fetch" "cp and sync" archive fetch "${archive_key[@]}" "file://$folder/archive" "$copy"
    expect_all_rows "$copy"/*.binlog
    rm -r "$copy"
    # These two report a difference by their exit code.
    time_work sha256sum '' sha256sum "$log"/segments/*
    time_control "archive verify" sha256sum archive verify "${archive_key[@]}" "file://$folder/archive"
    time_control verify sha256sum verify
}

shop_checksums="CHECKSUM TABLE customers, orders, order_lines, stock, carts, letters"

time_row_comparison() {
    local watched=${site_pids[$site.db1]}
    time_work "CHECKSUM TABLE" '' sh -c "$(client_of db1) shop --execute='$shop_checksums'"
    set_share 100
    time_control "verify --rows --now" "CHECKSUM TABLE" verify --rows --now
    set_share 0
}

# empty_spare [DUMP]
empty_spare() {
    site_sql db3 "RESET PERSIST // SET GLOBAL read_only = OFF // DROP DATABASE IF EXISTS shop // DROP DATABASE IF EXISTS shop_restored //
        RESET BINARY LOGS AND GTIDS"
    [ $# -eq 0 ] || sql_at "$(port_of db3)" --delimiter=';' <"$1"
}

# expect_recovered DATABASE: at the spare server.
expect_recovered() { expect "$(site_sql db3 "USE $1 // $shop_checksums" | cut -f 2)" "$(site_sql db1 "USE shop // $shop_checksums" | cut -f 2)"; }

time_recoveries() {
    local pipe="mysqlbinlog into mysql"
    empty_spare "$folder/backup.sql"
    time_work "$pipe" '' bash -o pipefail -c "\"\$@\" | $(client_of db3) --binary-mode" - \
        "$home/bin/mysqlbinlog" --exclude-gtids="$in_backup" "$folder/$site-db1"/data/binlog.[0-9]*
    expect_recovered shop
    empty_spare "$folder/backup.sql"
    time_control "pitr --run" "$pipe" pitr "$(url_of db3)" --to-end --run --yes
    expect_recovered shop
    empty_spare
    time_control restore "$pipe" restore 'shop.*' --backup "$folder/backup.sql" --before "${executed%%:*}:${executed##*-}" --into "$(url_of db3)" --yes \
        --mysqld "$home/stock/mysqld" --temp-dir "$folder"
    expect_recovered shop_restored
}

# The client fails unless each connection has run its statement.
time_new_connections() {
    watched=${site_pids[$site.haproxy]} time_work HAProxy '' "$folder/proxy-client" "$(port_of haproxy)" bench connect "$(sized 200)"
    watched=${site_pids[$site.proxy]} time_work "new connections through the proxy" HAProxy \
        "$folder/proxy-client" "$(port_of proxy)" bench connect "$(sized 200)"
}

# Sets $in_backup to the GTIDs of the backup.
start_breadth_site() {
    start_site_servers --binlog-row-metadata=FULL --cte-max-recursion-depth=1000000
    start_breadth_server db3
    adopt_site
    site_control retention set --segment-size 1MiB --yes >/dev/null
    set_share 0
    encrypt_log "$(port_of "$(site_leader).admin")" ''
    age-keygen -o "$folder/archive.key" 2>/dev/null
    mkdir "$folder/archive"
    site_control archive set "file://$folder/archive" --key-file "$folder/archive.key" --yes >/dev/null
    site_sql db1 "DROP DATABASE shop"
    sql_at "$(port_of db1)" <Benchmarks/breadth/shapes.sql
    site_sql db1 "CALL shop.open_shop($(shop_customers))"
    "$home/stock/mysqldump" --host=127.0.0.1 --port="$(port_of db1)" --user=root --single-transaction --source-data=2 --databases shop \
        --result-file="$folder/backup.sql" 2>"$folder/dump.log"
    in_backup=$(site_sql db1 "SELECT @@gtid_executed")
    start_site_proxy
    start_haproxy
}

measure_cluster_works() {
    local site=breadth side=today site_servers=(db1 db2) run executed in_backup written=0
    say "kingbus-ctl, the HTTP API and the proxy"
    prepare_programs kingbus-ctl proxy-client
    start_breadth_site
    for size in small large; do
        write_traffic $((${size_factors[$size]} - written))
        written=${size_factors[$size]}
        for ((run = 1; run <= runs; run++)); do
            time_monitoring
            time_copies
            time_row_comparison
            time_recoveries
            time_new_connections
        done
    done
    # The aims of the part proxy show these results.
    for ((run = 1; run <= runs; run++)); do measure_new_connections; done
    end_site
}
