# The site of scripts/demo, and the steps of the quick start. They run in the demo's directory.
# shellcheck shell=bash

declare -A port

# run COMMAND [PATTERN]: prints a command line, runs it, and prints the lines of its output that match. The command's output goes to last.log.
# Warnings are never left out.
run() {
    note "\$ $1"
    eval "$1" >last.log 2>&1 </dev/null || fail "this has failed: $1"
    awk -v shown="${2:-.}|[Ww]arning" '$0 ~ shown { print "  " $0; cut = 0; next } NF && !cut++ { print "  …" }' last.log
}

# run_service NAME COMMAND UNIT: starts what a systemd unit would start.
run_service() {
    note "\$ $2 &    # systemctl enable --now $3"
    launch "$1" bash -c "exec $2"
}

# sql NAME STATEMENTS: prints only the values.
sql() { mysql -h 127.0.0.1 -P "${port[$1]}" -u root --batch --skip-column-names <<<"$2"; }

start_server() {
    launch "$1" server "$folder/$1" --port="${port[$1]}" --server-id="${port[$1]}" --sync-binlog=1 --innodb-flush-log-at-trx-commit=1
}

# Starts what the user has before the quick start: a primary with an application's tables, and a replica.
start_servers() {
    local server next=13306
    for server in "${servers[@]}"; do
        port[$server]=$(free_port $next)
        next=$((port[$server] + 1))
        start_server "$server"
    done
    for server in "${servers[@]}"; do wait_for_process "$(pid_of "$server")" 60 "$server to start" sql "$server" 'SELECT 1'; done
    sql db1 "CREATE USER app; CREATE DATABASE shop; GRANT ALL ON shop.* TO app; USE shop;
        CREATE TABLE orders (id INT PRIMARY KEY);
        CREATE TABLE items (id INT PRIMARY KEY, price INT, sold INT DEFAULT 0); INSERT INTO items (id, price) VALUES (1, 30), (2, 80), (3, 250);
        CREATE TABLE coupons (code VARCHAR(20) PRIMARY KEY); INSERT INTO coupons VALUES ('SPRING')"
    sql db2 "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${port[db1]}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1,
        SOURCE_SSL = 1; START REPLICA"
    note "MySQL $(sql db1 'SELECT @@version') runs: db1 (port ${port[db1]}) is the primary, and db2 (port ${port[db2]}) replicates from it."
}

# await_replica REPLICA PRIMARY: waits until the replica has applied all transactions of the primary.
await_replica() {
    local executed
    executed=$(sql "$2" "SELECT REPLACE(@@GLOBAL.gtid_executed, '\n', '')")
    [ "$(sql "$1" "SELECT WAIT_FOR_EXECUTED_GTID_SET('$executed', 30)")" = 0 ] || fail "$1 lacks transactions of $2 ($executed)"
}

is_free() { [ "$(free_port "$1")" = "$1" ]; }

is_healthy() { [ "$(kingbus-ctl -c shop status | tail -n 1)" = healthy ]; }

# Waits until the cluster is healthy, and prints the status of its servers.
show_status() {
    wait_for 90 "a healthy cluster" is_healthy
    run "kingbus-ctl -c shop status" '^(failover|SERVER|db[12] +(primary|replica)|healthy)'
}

quick_start() {
    local node server admin=8707 addresses=()
    # A node's peer port and MySQL port follow from its admin port.
    for node in "${nodes[@]}"; do
        until is_free $admin && is_free $((admin - 1000)) && is_free $((admin - 5400)); do admin=$((admin + 1)); done
        addresses+=("127.0.0.1:$((admin++))")
    done

    say "1. Generate the cluster's files, and create its MySQL account"
    run "kingbus-ctl init shop --nodes $(IFS=, && echo "${addresses[*]}")" '^shop/'
    run "mysql -h 127.0.0.1 -P ${port[db1]} -u root < shop/user.sql"
    await_replica db2 db1

    say "2. Install and start three nodes. Here a directory stands for each host, and & for systemd"
    for node in 0 1 2; do
        run "kingbus-node install shop/${addresses[node]/:/-}.bundle --prefix ${nodes[node]}" '^$'
        run_service "${nodes[node]}" "kingbus-node --config ${nodes[node]}/etc/kingbus/shop/kingbus.yaml" kingbus@shop
    done

    say "3. Add the servers to shop/shop.yaml"
    sed -i 's/^retain-bytes: .*/retain-bytes: 1GiB/' shop/shop.yaml
    for server in db2 db1; do sed -i "/^servers:/a\\  $server: mysql://kingbus@127.0.0.1:${port[$server]}" shop/shop.yaml; done
    grep -E '^(retain-bytes|servers|  db|failover)' shop/shop.yaml | sed 's/^/  /'
    for node in "${nodes[@]}"; do wait_for_process "$(pid_of "$node")" 60 "$node to start" grep -q 'ready for connections' "$node.log"; done

    say "4. Apply the file"
    run "kingbus-ctl apply shop/shop.yaml --yes"

    say "5. Start the proxy for the application"
    port[proxy]=$(free_port 6446)
    local readers options=''
    readers=$(free_port $((port[proxy] + 1)))
    [ "${port[proxy]} $readers" = "6446 6447" ] || options=" --writers 127.0.0.1:${port[proxy]} --readers 127.0.0.1:$readers"
    run_service proxy "kingbus-ctl -c shop proxy --state-file proxy.json$options" kingbus-proxy@shop

    say "6. Check the cluster"
    show_status
}
