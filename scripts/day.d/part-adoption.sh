# The part of scripts/day that goes from three plain MySQL 8.0 servers to automatic failover, and out again. It has machines of its own.
# shellcheck shell=bash

adoption_part() {
    local server started replicas=(db2 db3) nodes=("${nodes[@]}") answer_seconds=5
    say "A primary with two replicas, passwords and purged binlogs, and without plugins"
    start_plain_replication
    for server in db1 db2 db3; do settings_of "$server" >"$folder/$server.before"; done
    started=$(start_times)
    install_on desk "${nodes[@]}"

    say "The short way"
    rm -f "$folder"/typed.*
    take_short_way
    figures+=("the way in, without installing the package and copying the bundles: $(typed)")
    follow_primary &
    check_adopted
    [ "$(start_times)" = "$started" ] || fail "a MySQL server was restarted"

    say "A second cluster on the same machines"
    run desk docs/guides/install.md "Several clusters" 1
    with 's/db1/db5/; s/shop/blog/' run desk docs/guides/install.md "Quick start" 1 '^mysql'
    start_nodes blog
    # It has only one server.
    on desk sed -i 's/^failover: auto/failover: manual/; s/^retain-bytes: .*/retain-bytes: 10GiB/; /^#  db1:/{s/^#//; s/db1/db5/g}' /home/admin/blog/blog.yaml
    run_lines desk 'kingbus-ctl apply blog/blog.yaml'
    wait_for 60 "both clusters to be healthy" at_desk 'kingbus-ctl status --all'
    run desk docs/guides/install.md "Several clusters" 2
    prints '^blog +healthy +db5'

    say "The primary's machine loses its power, and an empty one takes its place"
    cut_power db1
    goes_on
    start_machine db1
    start_durable_database db1
    with 's/db3/db1/g' run desk docs/guides/replace-server.md "Add or replace a server" 1
    check_adopted
    run desk docs/guides/install.md "Quick start" 4
    prints 'nothing was changed'

    say "New certificates"
    inline desk docs/guides/secrets.md 'kingbus-ctl init shop --renew'
    start_nodes shop
    run_lines desk 'kingbus-ctl -c shop failover --to db1'
    wait_for 30 "the clients to follow" grep -qx db1 "$folder/primary"
    check_adopted

    second_day
    if [ "$(<"$folder/primary")" != db1 ]; then run_lines desk 'kingbus-ctl -c shop failover --to db1'; fi
    wait_for 30 "the clients to follow" grep -qx db1 "$folder/primary"
    check_adopted

    say "Leave, remove the package, and restart every server"
    echo plain | write desk /home/admin/repl.txt
    run desk docs/guides/leave.md "Leave Kingbus" 1
    run_lines desk 'kingbus-ctl -c blog leave'
    for server in "${nodes[@]}"; do inline "$server" docs/guides/install.md "sudo apt remove kingbus"; done
    # The successor was last started with this option, in the middle of its copy.
    check_as_before --ignore-matching-lines='^skip_.*_start'
    for server in db1 db2 db3; do
        on "$server" systemctl restart mysql
        wait_for 60 "MySQL on $server" sql "$server" 'SELECT 1'
    done
    check_as_before
    end_traffic
    compare_servers
}

take_short_way() {
    run desk docs/guides/install.md "Quick start" 1
    start_nodes shop
    taken docs/guides/install.md "Quick start" 3 | write desk /home/admin/next-edit
    run_lines desk 'editor shop/shop.yaml'
    run desk docs/guides/install.md "Quick start" 4
}

# at_desk COMMAND [NAME]: runs it as the administrator. After an error, the script shows the last output for each name.
at_desk() { on desk runuser --login admin --command "$1" 2>&1 | tee "$folder/${2:-desk}.output"; }

# start_durable_database MACHINE: starts an empty server that syncs, as MySQL does by default.
start_durable_database() {
    on "$1" sed -i -E '/^(sync_binlog|innodb_flush_log_at_trx_commit)/d' /usr/local/server.cnf
    start_database "$1"
}

start_plain_replication() {
    local server
    for server in db1 db2 db3 db5; do start_durable_database "$server"; done
    sql db1 "CREATE USER repl IDENTIFIED BY 'plain'; GRANT REPLICATION SLAVE ON *.* TO repl"
    start_traffic
    for server in "${replicas[@]}"; do
        sql "$server" "SET PERSIST read_only = ON; CHANGE REPLICATION SOURCE TO SOURCE_HOST='db1', SOURCE_USER='repl', SOURCE_PASSWORD='plain',
            SOURCE_AUTO_POSITION=1, SOURCE_SSL=1; START REPLICA"
    done
    sql db1 'FLUSH BINARY LOGS'
    goes_on
    for server in "${replicas[@]}"; do has_all "$server"; done
    sql db1 "PURGE BINARY LOGS TO '$(sql db1 'SHOW BINARY LOGS' | tail -n 1 | cut -f 1)'"
    [ -n "$(sql db1 'SELECT @@gtid_purged')" ] || fail "db1 has purged nothing"
}

# start_nodes CLUSTER: copies each bundle to its machine, installs it, and starts the node.
start_nodes() {
    local machine
    for machine in "${nodes[@]}"; do
        on desk cat "/home/admin/$1/$machine.bundle" | write "$machine" "/home/admin/$machine.bundle"
        with "s/kb1/$machine/; s/shop/$1/" run "$machine" docs/guides/install.md "Quick start" 2
    done
}

# typed: prints how much the administrator has typed. The same command on several machines counts once.
typed() {
    printf '%d different commands, %d edited file, %d typed secret' "$(sed 's/kb[0-9]//' "$folder/typed.commands" | sort -u | wc -l)" \
        "$(grep -c '^editor' "$folder/typed.commands")" "$(wc -l <"$folder/typed.secrets")"
}

start_times() {
    local server
    for server in db1 db2 db3; do on "$server" systemctl show --property=ExecMainStartTimestampMonotonic mysql; done
}

# settings_of MACHINE: prints a server's variables, saved settings, plugins and replication. A successor has another server_uuid.
settings_of() {
    sql "$1" "USE performance_schema;
        SELECT * FROM global_variables WHERE variable_name NOT IN ('gtid_executed', 'gtid_owned', 'gtid_purged', 'server_uuid') ORDER BY 1;
        SELECT 'saved', v.* FROM persisted_variables v ORDER BY 2; SELECT * FROM mysql.plugin;
        SELECT * FROM replication_connection_configuration; SELECT * FROM replication_asynchronous_connection_failover"
}

# follow_primary: tells the clients which server the cluster names as the primary.
follow_primary() {
    local name
    while [ -e "$folder/writing" ]; do
        if name=$(at_desk 'kingbus-ctl -c shop primary' follower | grep -om 1 '^db[0-9]'); then
            echo "$name" >"$folder/primary.new"
            mv "$folder/primary.new" "$folder/primary"
        fi
        sleep 1
    done
}

check_adopted() {
    local server
    wait_for 90 "the cluster to be healthy" at_desk 'kingbus-ctl -c shop status'
    goes_on
    for server in db1 db2 db3; do has_all "$server"; done
    run_lines desk 'kingbus-ctl -c shop servers list'
}

# check_as_before [OPTION OF diff…]
check_as_before() {
    local server
    goes_on
    for server in db1 db2 db3; do
        has_all "$server"
        settings_of "$server" | diff "$@" "$folder/$server.before" - || fail "$server is not as before"
    done
    note "The variables, saved settings, plugins and replication of each server are as before."
}
