# The parts of scripts/day for lost nodes and purged transactions.
# shellcheck shell=bash

lost_part() {
    local number
    say "Lose two of three nodes for good"
    for number in 1 2; do lose "kb$number"; done
    run kb3 docs/guides/lost-nodes.md "A majority of the nodes is lost" 1
    for number in 1 2; do join "$number" kb3; done
    check
}

# lose MACHINE: a node ends at once, and its data is gone.
lose() { on "$1" sh -c 'systemctl kill --signal=KILL kingbus; systemctl stop kingbus; find /var/lib/kingbus -mindepth 1 -delete'; }

backup_part() {
    local machine
    say "Back up the cluster, lose all nodes, and restore it"
    on kb1 install -d -o kingbus /backup
    run kb1 docs/guides/lost-nodes.md "Back up a node" 1
    goes_on
    run kb1 docs/guides/lost-nodes.md "Back up a node" 1
    for machine in "${nodes[@]}"; do lose "$machine"; done
    run kb1 docs/guides/lost-nodes.md "Restore from a backup" 1
    for machine in 2 3; do join "$machine" kb1; done
    check
}

purged_part() {
    local uuid
    say "Continue without transactions that all servers have purged"
    start_database kb5
    on kb5 rm -rf /home/admin/kingbus-data
    with 's/repl@db1/root@kb5/' open_terminal kb5 before docs/reference/by-hand.md "A first trial" 2
    wait_for 60 "the node on kb5" serves kb5
    close_terminal before
    sql kb5 "CREATE DATABASE a; CREATE DATABASE b; FLUSH BINARY LOGS; PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY"
    with 's/repl@db1/root@kb5/' open_terminal kb5 after docs/reference/by-hand.md "A first trial" 2
    wait_for 60 "the node to report what is missing" reports kb5 'has purged transactions'
    uuid=$(sql kb5 'SELECT @@server_uuid')
    with "s/UUID:1-50/$uuid:1-2/" run kb5 docs/reference/by-hand.md "Skip purged transactions" 1
    wait_for 60 "the node to continue" is_healthy kb5
    close_terminal after

    say "Give a replica what was purged"
    run_sql "$(<"$folder/primary")" docs/guides/replication.md "A replica needs purged events" 1
    has_all db2
    run_sql db2 docs/guides/replication.md "A replica needs purged events" 2
    with 's/db4/db2/' run_sql kb4 docs/guides/replication.md "A replica needs purged events" 3
    with 's/db5/kb4/' follow_cluster
    inline_sql kb4 docs/guides/replication.md "STOP REPLICA; RESET BINARY LOGS AND GTIDS"
    with 's/db4/db2/; s/db5/kb4/' run desk docs/guides/replication.md "A replica needs purged events" 5
    with 's/db5/kb4/' follow_cluster
    on kb4 systemctl stop mysql
    check
}

# follow_cluster: lets kb4 replicate as the manual says, and waits until it has everything.
follow_cluster() {
    wait_for 60 "MySQL on kb4" sql kb4 'SELECT 1'
    run desk docs/guides/replication.md "A replica needs purged events" 4
    has_all kb4
}
