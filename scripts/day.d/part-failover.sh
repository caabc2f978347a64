# The part of scripts/day for docs/guides/failover.md, docs/guides/load-balancers.md and docs/guides/rejoin.md.
# shellcheck shell=bash

failover_part() {
    local server
    say "Register the servers for a failover"
    for server in db1 db2 db3; do sql "$server" 'SET PERSIST sync_binlog = 1, PERSIST innodb_flush_log_at_trx_commit = 1'; done
    run_sql db1 docs/reference/by-hand.md "Register servers for a failover" 1
    sql db1 'GRANT TRANSACTION_GTID_TAG ON *.* TO kingbus'
    for server in db2 db3; do has_all "$server"; done
    echo up | write desk /home/admin/kingbus.password
    run desk docs/reference/by-hand.md "Register servers for a failover" 2
    run desk docs/reference/by-hand.md "Give the cluster a name" 1
    # Clients follow what the script for ProxySQL writes there.
    write desk /home/admin/bin/mysql <<'END'
#!/bin/sh
for last; do :; done
case $last in *UPDATE*) echo "$last" | sed -n "s/.*SET hostname = '\(.*\)', .*/\1/p" >~/primary ;; esac
END
    on desk chmod +x /home/admin/bin/mysql
    run desk docs/guides/load-balancers.md "Follow the primary without the proxy"
    open_terminal desk proxy docs/guides/load-balancers.md ProxySQL 1
    follow_proxy &

    say "Change the primary on request"
    run desk docs/guides/failover.md "Choose the next primary" 1
    run desk docs/guides/failover.md "Change the primary" 1
    check_failover

    say "Leave a replica alone for some time, and look at what only it has"
    run desk docs/guides/failover.md "Maintenance" 1
    prints 'new disks'
    run desk docs/guides/rejoin.md "Errant GTIDs" 1

    say "Change the primary automatically"
    run desk docs/guides/failover.md "When the primary fails" 1
    run desk docs/guides/failover.md "When the primary fails" 2
    server=$(<"$folder/primary")
    install_on "$server"
    copy desk "$server" token ca.pem
    on "$server" install -D -o mysql -m 600 /home/admin/token /etc/mysql/kingbus.token
    on "$server" install -m 644 /home/admin/ca.pem /etc/mysql/kingbus.pem
    taken docs/guides/rejoin.md "Trim the binlog after a crash" 1 | write "$server" /home/admin/next-edit
    inline "$server" docs/guides/rejoin.md "sudo systemctl edit mysql"
    on "$server" systemctl kill --signal=KILL mysql
    goes_on
    on "$server" systemctl start mysql
    wait_for 60 "MySQL on $server" sql "$server" 'SELECT 1'
    on "$server" journalctl --unit=mysql | grep ']: kingbus-ctl: ' || fail "kingbus-ctl has not looked at the binlog of $server"
    check_failover
    run desk docs/guides/failover.md "See what happened" 1
    prints "was promoted to replace $server"

    say "Copy the data of another server"
    with "s/db3/$server/g; s/ --login root//" run desk docs/guides/replace-server.md "Add or replace a server" 1
    with "s/db1/$server/" run desk docs/guides/rejoin.md "A server is held" 1
    check_failover
}

is_applying() { [[ "$(on "$1" mysql --vertical --execute='SHOW REPLICA STATUS')" == *'Replica_SQL_Running: Yes'* ]]; }

# check_failover: like check. Kingbus may change the replication of the registered servers.
check_failover() {
    local server
    goes_on
    replicas=(db5)
    for server in db1 db2 db3; do [ "$server" = "$(<"$folder/primary")" ] || replicas+=("$server"); done
    # Kingbus may still be making the former primary a replica. Until then, its fence ends every connection.
    for server in "${replicas[@]}"; do
        wait_for 60 "$server to replicate" is_applying "$server"
        has_all "$server"
    done
    leave_alone "${replicas[@]:1}"
    check
    run_lines desk 'kingbus-ctl servers list'
}

# follow_proxy: tells the clients of the primary that the script for ProxySQL has found.
follow_proxy() {
    while [ -e "$folder/writing" ]; do
        if on desk cat /home/admin/primary >"$folder/primary.new" 2>/dev/null && [ -s "$folder/primary.new" ]; then
            mv "$folder/primary.new" "$folder/primary"
        fi
        sleep 0.5
    done
}
