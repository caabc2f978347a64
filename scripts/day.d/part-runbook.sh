# The part of scripts/day that breaks the cluster "shop", and repairs it with the commands of the runbook. It has machines of its own.
# shellcheck shell=bash

runbook_part() {
    local replicas=(db2 db3) answer_seconds=5
    local runbook=docs/guides/runbook.md runbook_servers=docs/guides/runbook-servers.md runbook_risks=docs/guides/runbook-risks.md
    start_shop

    job "commits hang without a majority" without_majority
    job "commits hang at a stopped upstream" with_stopped_upstream
    job "nobody can log in, and all nodes are gone" without_logins
    job "the primary refuses Kingbus" with_locked_account
    job "the primary is read-only" with_read_only_primary
    job "semi-sync is off" without_semi_sync
    job "a replica has stopped" with_stopped_replica
    job "somebody writes at a replica" with_second_writer
    job "make room on a disk, and restart the proxy" purge_and_restart_proxy
    job "the primary is gone" without_primary
    job "leave a primary by force" force_failover
    job "two nodes return after a recovery" with_old_cluster
    job "one node loses its data, then two, then all" without_data

    # The comparison begins with db1.
    run_lines desk 'kingbus-ctl -c shop failover --to db1'
    wait_for 30 "the clients to follow" grep -qx db1 "$folder/primary"
    check_adopted
    run desk docs/guides/production.md "Checklist for production"
    enter_at
    end_traffic
    compare_servers
}

start_shop() {
    local first=${older_package:-$package}
    say "The short way, with ${first##*/}"
    start_plain_replication
    package=$first install_on desk "${nodes[@]}"
    take_short_way
    follow_primary &
    check_adopted
    [ "$first" = "$package" ] || upgrade_shop
    enter_at_proxy
    check_adopted
}

upgrade_shop() {
    local machine
    say "Upgrade one machine after the other"
    for machine in "${nodes[@]}" desk; do
        on "$machine" sh -c 'rm /home/admin/kingbus_*.deb'
        install_on "$machine"
        check_adopted
    done
    wait_for 30 "the new release" shop_reports "^version +$(dpkg-deb --field "$package" Version),"
    inline desk CHANGELOG.md 'kingbus-ctl apply shop/shop.yaml'
}

# shop_reports PATTERN [MACHINE]: whether the status has it, whatever the exit code is.
shop_reports() { grep -qE -- "$1" <<<"$(at_desk "kingbus-ctl -c shop status${2:+ --admin https://$2:8707}")"; }

# wake_up CODE: waits for an alert, and reads it as the runbook begins.
wake_up() {
    wait_for 60 "the alert $1" shop_reports "\[$1\]"
    expected=2 run desk "$runbook" Runbook
}

# stop_nodes MACHINE…
stop_nodes() {
    local machine
    for machine in "$@"; do on "$machine" systemctl stop kingbus@shop; done
}

# end_bypass MACHINE…: first starts the nodes of these machines.
end_bypass() {
    local machine
    # A node that is started alone may keep systemctl waiting for a leader.
    for machine in "${@:2}"; do on "$machine" systemctl start --no-block kingbus@shop; done
    for machine in "$@"; do
        run "$machine" "$runbook" "The nodes have no quorum" 1
        run "$machine" "$runbook" "The nodes have no quorum" 2
    done
    wait_for 60 "the leader to read" shop_reports '^upstream +running'
    run desk "$runbook" "Commits hang" 2
}

without_majority() {
    stop_nodes kb1
    wake_up member_unreachable
    run desk "$runbook_risks" "A node is missing"
    stop_nodes kb2
    wake_up no_leader
    run desk "$runbook" "Commits hang" 1
    prints '^db1 commits without the cluster'
    goes_on
    end_bypass kb1 kb2
}

with_stopped_upstream() {
    at_desk 'kingbus-ctl -c shop upstream stop --yes'
    wake_up primary_stuck
    run desk "$runbook" "Kingbus is not reading the binlog" 1
    run desk "$runbook" "Kingbus is not reading the binlog" 2
}

blocks_logins() { ! on db1 timeout 3 mysql --execute='SELECT 1'; }

without_logins() {
    stop_nodes "${nodes[@]}"
    sql db1 'CREATE USER waiting' 2>/dev/null &
    wait_for 30 "the primary to block logins" blocks_logins
    run desk "$runbook" "All nodes are gone"
    prints 'On the primary'
    run db1 "$runbook" "Nobody can log in" 2
    wait_for 60 "MySQL on db1" sql db1 'SELECT 1'
    run desk "$runbook" "Commits hang" 1
    goes_on
    end_bypass "${nodes[@]}"
}

with_locked_account() {
    sql db1 'SET sql_log_bin = 0; ALTER USER kingbus ACCOUNT LOCK'
    wake_up primary_login
    run_sql db1 "$runbook_risks" "The primary refuses Kingbus" 1
    inline_sql db1 "$runbook_risks" 'ALTER USER kingbus ACCOUNT UNLOCK'
    check_adopted
    run desk "$runbook_risks" "The primary refuses Kingbus" 2

    at_desk 'kingbus-ctl -c shop failover auto off'
    sql db1 'SET sql_log_bin = 0; ALTER USER kingbus ACCOUNT LOCK'
    on db1 systemctl kill --signal=KILL mysql
    on db1 systemctl restart mysql
    wait_for 60 "db1 to answer" sql db1 'DO 0'
    run_sql db1 "$runbook_risks" "The primary refuses Kingbus" 3
    at_desk 'kingbus-ctl -c shop failover auto on'
}

with_read_only_primary() {
    sql db1 'SET GLOBAL read_only = ON'
    wake_up primary_closed
    run desk "$runbook_servers" "The primary is read-only"
    inline_sql db1 "$runbook_servers" 'SET GLOBAL read_only = OFF'
}

without_semi_sync() {
    # Without it, Kingbus would correct the setting at once.
    at_desk 'kingbus-ctl -c shop maintenance on --for 1h --reason trial'
    run_sql db1 "$runbook" "Nobody can log in" 1
    wake_up primary_semi_sync
    run desk "$runbook_risks" "Commits are not protected"
    inline desk "$runbook_servers" 'kingbus-ctl -c shop maintenance off'
}

with_stopped_replica() {
    sql db2 'STOP REPLICA'
    wake_up server_replication
    run desk "$runbook_risks" "No failover would happen" 1
    run_sql db2 "$runbook_risks" "No failover would happen" 2
}

with_second_writer() {
    sql db3 "SET GLOBAL read_only = OFF; INSERT INTO shop.orders VALUES (0, 'only here')"
    run desk "$runbook_risks" "Two servers accept writes" 1
    run_sql db3 "$runbook_risks" "Two servers accept writes" 2
    wake_up server_held
    run desk "$runbook_servers" "A server is held" 1
    # The replica has applied other transactions since, so it needs a copy.
    expected=1 run desk "$runbook_servers" "A server is held" 2
    with 's/ --login root//' run desk docs/guides/replace-server.md "Add or replace a server"
}

# All machines share one disk, so none of them can have a full one.
purge_and_restart_proxy() {
    run kb1 "$runbook" "A node's disk is full" 1
    run desk "$runbook" "A node's disk is full" 2
    run desk "$runbook_servers" "A proxy has stopped polling" 1
    restart_proxy_under_logins
}

# systemd keeps the proxy's sockets, so no restart may refuse a client.
restart_proxy_under_logins() {
    local restarts logins=0
    for _ in {1..10}; do on desk systemctl restart kingbus-proxy@shop; done &
    restarts=$!
    until has_ended "$restarts"; do
        on desk mysql --host=127.0.0.1 --port=6446 --user=app --execute='DO 1' || fail "a restart of the proxy has failed a client"
        logins=$((logins + 1))
    done
    wait "$restarts"
    note "$logins logins during ten restarts of the proxy, and none has failed"
}

without_primary() {
    at_desk 'kingbus-ctl -c shop failover auto off'
    on db1 systemctl kill --signal=KILL mysql
    wake_up primary_gone
    run desk "$runbook_servers" "Runbook: the primary does not work"
    run desk "$runbook_servers" "The primary is gone" 1
    run desk "$runbook_servers" "The primary is gone" 2
    goes_on
    wait_for 30 "the clients to follow" grep -qvx db1 "$folder/primary"
    on db1 systemctl start mysql
    wait_for 60 "MySQL on db1" sql db1 'SELECT 1'
    at_desk 'kingbus-ctl -c shop failover auto on'
    wait_for 90 "db1 to rejoin" at_desk 'kingbus-ctl -c shop status'
    run desk docs/guides/rejoin.md "When the former primary returns"
}

force_failover() {
    local primary
    primary=$(<"$folder/primary")
    run_sql "$primary" "$runbook_servers" "The primary cannot commit" 1
    run desk "$runbook_servers" "The primary cannot commit" 2
    wait_for 30 "the clients to follow" grep -qvx "$primary" "$folder/primary"
}

with_old_cluster() {
    local machine
    stop_nodes kb1 kb2
    run kb3 docs/guides/lost-nodes.md "A majority of the nodes is lost"
    goes_on
    for machine in kb1 kb2; do on "$machine" systemctl start --no-block kingbus@shop; done
    for machine in kb1 kb2; do wait_for 60 "$machine to find the recovery" shop_reports '\[cluster_replaced\]' "$machine"; done
    # It exits with code 2 if a replica has not found a node yet.
    expected='[02]' run desk "$runbook_risks" "The old cluster returns"
    for machine in kb1 kb2; do
        prints "^node $machine: its cluster was replaced"
        wait_for 60 "$machine to serve" serves "$machine"
    done
}

# empty_nodes MACHINE…
empty_nodes() {
    local machine
    stop_nodes "$@"
    for machine in "$@"; do on "$machine" rm -r /var/lib/kingbus-shop; done
}

# add_empty_nodes MACHINE…
add_empty_nodes() {
    local machine
    for machine in "$@"; do run "$machine" docs/guides/lost-nodes.md "Add empty nodes" 1; done
    # It ends with 2 if a replica has not found a node yet.
    expected='[02]' run desk docs/guides/lost-nodes.md "Add empty nodes" 2
    for machine in "$@"; do wait_for 60 "$machine to serve" serves "$machine"; done
    check_adopted
}

without_data() {
    empty_nodes kb3
    wake_up member_unreachable
    add_empty_nodes kb3

    empty_nodes kb1 kb2
    run kb3 docs/guides/lost-nodes.md "A majority of the nodes is lost"
    goes_on
    add_empty_nodes kb1 kb2

    on kb1 install -d -o kingbus /backup
    run kb1 docs/guides/lost-nodes.md "Back up a node" 1
    empty_nodes "${nodes[@]}"
    run kb1 docs/guides/lost-nodes.md "Restore from a backup"
    goes_on
    add_empty_nodes kb2 kb3
}
