# The parts of scripts/day for docs/guides/replication.md, and for semi-sync and a change of the primary by hand.
# shellcheck shell=bash

replicas_part() {
    local node
    say "Replicas, and a client that writes rows from now on"
    start_traffic
    run desk docs/guides/replication.md Replicas 1
    prints 'is replicating from the cluster'
    with 's/@db5/@db3/' run desk docs/guides/replication.md Replicas 1 'them, and'
    for node in kb2 kb3; do sql db2 "DO asynchronous_connection_failover_add_source('', '$node', 3307, '', 60)"; done
    run_sql db2 docs/guides/replication.md Replicas 2
    leave_alone "${replicas[@]}"
    check
    inline desk docs/guides/replication.md "kingbus-ctl -c shop replicas"
    with "s/SET/$(sql db1 "SELECT REPLACE(@@GLOBAL.gtid_executed, '\n', '')")/" \
        inline desk docs/guides/replication.md "kingbus-ctl -c shop wait --gtid SET --for replicas"
}

semi_sync_part() {
    say "Commits that are never lost"
    inline_sql db1 docs/reference/by-hand.md "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'"
    wait_for 90 "Kingbus to be a semi-synchronous replica" has_semi_sync_client db1
    run_sql db1 docs/reference/by-hand.md "Commits that are never lost"
    wait_for 90 "the cluster to report semi-sync" reports_semi_sync
    check
}

has_semi_sync_client() { sql "$1" "SHOW STATUS LIKE 'Rpl_semi_sync_source_clients'" | grep -q '[1-9]$'; }
reports_semi_sync() { cluster_status | grep -E '^upstream.*, semi-sync'; }

users_part() {
    say "Users"
    echo changed | write desk /home/admin/new.txt
    run desk docs/guides/replication.md Users 1
    prints '^cdc'
    with "s/SOURCE_PASSWORD='…'/SOURCE_PASSWORD='changed'/" run_sql db5 docs/guides/replication.md Users 2
    leave_alone db5
    check
}

tools_part() {
    say "Change-data tools"
    run desk docs/guides/replication.md "CDC tools"
    with 's/NAME/cdc/' inline desk docs/reference/prometheus-rules.md "kingbus-ctl -c shop consumers add NAME --hold-bytes 100GiB"
}

primary_part() {
    say "Change the primary by hand"
    echo up >"$folder/password"
    run desk docs/reference/by-hand.md "Read from another server" 1 'upstream set'
    promote db1 db2
    promote db2 db1
}

# promote FROM TO: makes another server the primary, as the manual says.
promote() {
    sql "$1" "SET GLOBAL super_read_only = ON"
    has_all "$2"
    inline_sql "$2" docs/reference/by-hand.md "STOP REPLICA; RESET REPLICA ALL"
    with "s/db2/$2/" run desk docs/reference/by-hand.md "Read from another server" 1 'upstream switch'
    sql "$2" "SET GLOBAL super_read_only = OFF; SET GLOBAL read_only = OFF"
    echo "$2" >"$folder/primary"
    goes_on
    expected='[02]' with "s/db2/$2/" inline desk docs/reference/by-hand.md "kingbus-ctl doctor mysql://repl@db2"
    sql "$2" "$(grep -E '^(SET|INSTALL)' <<<"$output")"
    run_sql "$2" docs/reference/by-hand.md "Commits that are never lost"
    inline_sql "$1" docs/reference/by-hand.md "SET PERSIST rpl_semi_sync_source_enabled = OFF"
    with "s/@db5/@$1/" run desk docs/guides/replication.md Replicas 1 'them, and'
    mapfile -t replicas < <(printf '%s\n' "${replicas[@]/#$2/$1}")
    leave_alone "$1"
    check
}
