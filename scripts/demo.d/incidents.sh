# What happens to the cluster of scripts/demo while a client writes: the primary is killed, or statements damage its data.
# shellcheck shell=bash

# Sells one item after the other through the proxy, until the file writing is removed. The file confirmed gets a line "ORDER TIME PORT" for each
# commit that was confirmed, and the file errors the client's errors.
sell_items() {
    local order=0 server
    while [ -f writing ]; do
        order=$((order + 1))
        if server=$(mysql -h 127.0.0.1 -P "${port[proxy]}" -u app --ssl-mode=DISABLED --batch --skip-column-names --execute="BEGIN;
            INSERT INTO shop.orders VALUES ($order); UPDATE shop.items SET sold = sold + 1 WHERE id = $order % 3 + 1; COMMIT; SELECT @@port" 2>>errors); then
            echo "$order $EPOCHREALTIME $server" >>confirmed
        fi
        sleep 0.02
    done
}

start_client() {
    wait_for_process "$(pid_of proxy)" 30 "the proxy" mysql -h 127.0.0.1 -P "${port[proxy]}" -u app -e 'DO 1'
    touch writing confirmed errors
    sell_items &
    client=$!
    await_commits db1
}

stop_client() {
    rm writing
    wait "$client"
}

commits_on() { awk -v port="${port[$1]}" '$3 == port { count++ } END { print count + 0 }' confirmed; }
has_commits() { [ "$(commits_on "$1")" -ge "$2" ]; }

# await_commits SERVER: waits for ten more commits of the client there.
await_commits() { wait_for_process "$client" 60 "commits on $1" has_commits "$1" $(($(commits_on "$1") + 10)); }

# Fails unless each server has every confirmed commit, and both have the same rows.
check_rows() {
    local server tables='CHECKSUM TABLE shop.orders, shop.items, shop.coupons'
    for server in "${servers[@]}"; do
        [ "$(sql "$server" "SELECT COUNT(*) FROM shop.orders WHERE id IN ($(cut -d ' ' -f 1 confirmed | paste -s -d ,))")" -eq "$(wc -l <confirmed)" ] ||
            fail "$server has lost orders"
        [ "$(sql "$server" "SELECT SUM(sold) = (SELECT COUNT(*) FROM shop.orders) FROM shop.items")" = 1 ] || fail "$server has lost sales"
    done
    [ "$(sql db1 "$tables")" = "$(sql db2 "$tables")" ] || fail "db1 and db2 have different rows"
}

kill_primary() {
    local pause
    say "7. Kill the primary, db1 (kill -9), while a client writes through the proxy"
    start_client
    kill -KILL "$(running db1)"
    await_commits db2
    pause=$(awk -v old="${port[db1]}" '$3 == old { time = $2; next } { printf "%.1f", $2 - time; exit }' confirmed)
    run "kingbus-ctl -c shop history --limit 3"

    say "8. Start db1 again; it rejoins as a replica automatically"
    start_server db1
    show_status
    stop_client
    await_replica db1 db2
    check_rows
    say "The primary was killed. The client paused for $pause seconds, and lost none of its $(wc -l <confirmed) commits."
}

# run_sql STATEMENT: runs it on the primary, and prints it.
run_sql() {
    note "db1> $1"
    sql db1 "$1"
}

repair_incidents() {
    local url=mysql://root@127.0.0.1:${port[db1]} thread coupons
    say "7. Take a backup. A client then sells items until the end"
    local options='--single-transaction --source-data --routines --events --set-gtid-purged=ON --all-databases'
    run "mysqldump -h 127.0.0.1 -P ${port[db2]} -u root $options > backup.sql"
    start_client

    say "8. An UPDATE lacks its WHERE. flashback reverts the prices, and keeps the later sales"
    note "db1> UPDATE shop.items SET price = 0"
    thread=$(sql db1 "SELECT CONNECTION_ID(); UPDATE shop.items SET price = 0")
    await_commits db1
    run "flashback --repair $url --table shop.items --since -5m --thread $thread --yes"
    [ "$(sql db1 "SELECT SUM(price) FROM shop.items")" = 360 ] || fail "the prices are not restored"

    say "9. A DROP TABLE logs no rows. restore rolls the backup forward, and prints a recovery script"
    run_sql "INSERT INTO shop.coupons VALUES ('SUMMER')"
    coupons=$(sql db1 "CHECKSUM TABLE shop.coupons")
    run_sql "DROP TABLE shop.coupons"
    run "kingbus-ctl -c shop restore shop.coupons --backup backup.sql --into $url --yes" '^(The last|shop|To repair|  RENAME)'
    sed -n '/^To repair/,$s/^  //p' last.log >recovery.sql
    run "mysql -h 127.0.0.1 -P ${port[db1]} -u root < recovery.sql"
    [ "$(sql db1 "CHECKSUM TABLE shop.coupons")" = "$coupons" ] || fail "the table is not as it was"

    stop_client
    [ ! -s errors ] || fail "the client got an error: $(head -n 1 errors)"
    await_replica db2 db1
    check_rows
    say "Both incidents are repaired. The client sold $(wc -l <confirmed) items meanwhile, without an error, and none is lost."
}
