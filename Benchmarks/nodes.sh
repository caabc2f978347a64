# Starts and ends the MySQL servers and kingbus-nodes that scripts/bench measures; sourced after measuring.sh.
# shellcheck shell=bash

members=(n1 n2 n3)
next_row=1 # the id of the next row in bench.delay

# Processes. Each is a child that nobody has waited for yet, so its id cannot belong to another process.

primary_pid='' replica_pid='' intermediate_pid='' load_pid='' node_pid='' member_pids=()

# end_process SIGNAL PID: sends the signal and waits until the process has ended.
end_process() {
    [ -n "$2" ] || return 0
    kill "-$1" "$2" 2>/dev/null || true
    wait "$2" 2>/dev/null || true
}

end_processes() {
    local pid
    for pid in "$node_pid" "${member_pids[@]}" "$load_pid" "$replica_pid" "$intermediate_pid" "$primary_pid"; do
        end_process KILL "$pid"
    done
}

# greets_at PORT: whether a MySQL server or a node lets clients in; a node opens its port earlier. The fifth byte is the protocol's version, 10.
# Bash drops the zeros before it.
greets_at() {
    (exec 3<>"/dev/tcp/127.0.0.1/$1" && IFS='' LC_ALL=C read -r -N 2 -t 10 -u 3 head && [[ $head == ?$'\n' ]]) 2>/dev/null
}

# pause SECONDS: like sleep, but without a new process.
exec {silence}<> <(:)
pause() { read -r -t "$1" -u "$silence" _ || true; }

# seconds_between START END: two values of EPOCHREALTIME.
seconds_between() { calculate "$2 - $1"; }

# The primary

# sql_at PORT OPTION…
sql_at() {
    local port=$1
    shift
    "$home/bin/mysql" --host=127.0.0.1 --port="$port" --user=root --ssl-mode=DISABLED --batch --skip-column-names --delimiter=// "$@"
}
sql() { sql_at "$primary_port" "$@"; }

# start_server NAME PORT ID OPTION…: sets server_pid. The caller must store it at once, or clean_up will not end the server.
start_server() {
    local server=$1 port=$2 id=$3
    shift 3
    "$home/bin/server" "$folder/$server" --port="$port" --server-id="$id" --loose-innodb-redo-log-capacity=1G --innodb-flush-method=O_DIRECT \
        "$@" >"$folder/$server.log" 2>&1 </dev/null &
    server_pid=$!
}

start_primary() {
    primary_port=$(free_port 14306)
    start_server primary "$primary_port" 1 --sync-binlog=0 --innodb-flush-log-at-trx-commit=0 --innodb-buffer-pool-size=512M
    primary_pid=$server_pid
    wait_for_process "$primary_pid" 60 "the primary to answer" sql --execute="SELECT 1"
    # mysqlbinlog, the node and null-reader share one account. It has no password, so that its login needs no key exchange.
    sql <Benchmarks/workloads.sql
}

# write_workload SQL: empties the primary's binlog and runs the statements.
write_workload() {
    sql --execute="RESET BINARY LOGS AND GTIDS" 2>/dev/null || sql --execute="RESET MASTER"
    sql --database=bench --execute="$1"
    executed=$(sql --execute="SELECT REPLACE(@@GLOBAL.gtid_executed, '\n', '')")
    binlog_bytes=$(sql --execute="SHOW BINARY LOGS" | awk '{ bytes += $2 } END { print bytes }')
    # Otherwise the primary's own writes in the background would be measured too.
    sql --execute="SET sql_log_bin = 0 // TRUNCATE bench.large // TRUNCATE bench.small //"
    sync --file-system "$folder"
}

# reset_primary: removes all transactions, so that a new chain of servers can begin.
reset_primary() {
    sql --execute="SET sql_log_bin = 0 // TRUNCATE bench.delay // TRUNCATE bench.large // TRUNCATE bench.small // RESET BINARY LOGS AND GTIDS"
    executed=
}

# begin_load STATEMENT, end_load: what the primary does at the same time.
begin_load() {
    sql --database=bench --execute="$1" &
    load_pid=$!
}
end_load() {
    kill -0 "$load_pid" || fail "the load has ended too early"
    sql --execute="SET sql_log_bin = 0 // INSERT INTO bench.stop VALUES (1)"
    wait "$load_pid"
    sql --execute="SET sql_log_bin = 0 // DELETE FROM bench.stop"
    load_pid=
}

# put_away PATH: moves files away, and leaves their removal for the end: a disk is slow for a while after blocks were freed.
put_aways=0
put_away() {
    put_aways=$((put_aways + 1))
    mv "$1" "$folder/away.$put_aways"
    sync --file-system "$folder"
}

# One node

# status [PORT]: sets answer to the body of GET /v1/status, without a new process.
status() {
    local admin line length=0
    answer=''
    exec {admin}<>"/dev/tcp/127.0.0.1/${1:-$admin_port}" || return 1
    printf 'GET /v1/status HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n' >&"$admin"
    while IFS= read -r -u "$admin" line && [ "$line" != $'\r' ]; do
        [[ ! "${line,,}" =~ ^content-length:\ ([0-9]+) ]] || length=${BASH_REMATCH[1]}
    done
    IFS= LC_ALL=C read -r -N "$length" -u "$admin" answer || true
    exec {admin}>&-
}

# pull_by_node: starts an empty node and waits until all transactions are durable there. Sets seconds (since its start) and dump_seconds (since
# its dump began).
pull_by_node() {
    local start end begun answer
    start=$EPOCHREALTIME end=$((SECONDS + 300))
    "$programs/kingbus-node" --name bench --data-dir "$folder/node" --min-free 1GiB --replica-user bench \
        --upstream "mysql://bench@127.0.0.1:$primary_port?ssl-mode=disabled" --mysql-listen "127.0.0.1:$node_port" \
        --admin-listen "127.0.0.1:$admin_port" --peer-listen "127.0.0.1:$peer_port" </dev/null >"$folder/kingbus-node.log" 2>&1 &
    node_pid=$!
    while true; do
        status 2>/dev/null || true
        ! has_executed || break
        kill -0 "$node_pid" 2>/dev/null || fail "the node has ended"
        [ "$SECONDS" -lt "$end" ] || fail "the node does not hold everything: $answer"
        pause 0.01
    done
    end=$EPOCHREALTIME
    seconds=$(seconds_between "$start" "$end")
    begun=$(awk '/dump begins/ { print $1; exit }' "$folder/kingbus-node.log")
    dump_seconds=$(seconds_between "$(date --date="$begun" +%s.%N)" "$end")
    wait_for_process "$node_pid" 30 "the node to let clients in" greets_at "$node_port"
}

# has_executed: whether the node whose status is in answer has all of the primary's transactions.
has_executed() { [[ "$answer" == *"\"executed_gtid_set\":\"$executed\""* ]]; }

# node_memory: prints the node's largest resident memory in MiB, since its start or the last call.
node_memory() {
    awk '/^VmHWM/ { printf "%.1f", $2 / 1024 }' "/proc/$node_pid/status"
    echo 5 >"/proc/$node_pid/clear_refs"
}

end_node() {
    end_process TERM "$node_pid"
    node_pid=
    put_away "$folder/node"
}

# Three nodes

# start_members: starts three empty nodes that form a cluster.
start_members() {
    local index base=$((node_port + 10)) list=''
    [ -f "$folder/secret" ] || (umask 077 && od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >"$folder/secret")
    member_mysql=() member_admin=() member_pids=()
    for index in "${!members[@]}"; do
        member_mysql+=("$(free_port $((base + 10 * index)))")
        member_admin+=("$(free_port $((base + 10 * index + 400)))")
        list+=${list:+,}${members[index]}=127.0.0.1:$(free_port $((base + 10 * index + 600)))
    done
    for index in "${!members[@]}"; do
        local pairs peer
        IFS=, read -r -a pairs <<<"$list"
        peer=${pairs[index]#*=}
        "$programs/kingbus-node" --name "${members[index]}" --data-dir "$folder/${members[index]}" --min-free 1GiB --replica-user bench \
            --initial-cluster "$list" --secret-file "$folder/secret" \
            --upstream "mysql://bench@127.0.0.1:$primary_port?ssl-mode=disabled" --mysql-listen "127.0.0.1:${member_mysql[index]}" \
            --admin-listen "127.0.0.1:${member_admin[index]}" --peer-listen "$peer" </dev/null >"$folder/${members[index]}.log" 2>&1 &
        member_pids+=($!)
    done
}

# wait_for_members: waits until the leader has all of the primary's transactions, which are then durable on a majority. Sets held to that time, and
# leader to the leader's place in members.
wait_for_members() {
    local end=$((SECONDS + 300)) index answer
    leader=
    until [ -n "$leader" ]; do
        for index in "${!members[@]}"; do
            kill -0 "${member_pids[index]}" 2>/dev/null || fail "${members[index]} has ended"
            ! grep -q 'dump begins' "$folder/${members[index]}.log" || leader=$index
        done
        pause 0.05
    done
    until status "${member_admin[leader]}" 2>/dev/null && has_executed; do
        kill -0 "${member_pids[leader]}" 2>/dev/null || fail "${members[leader]} has ended"
        [ "$SECONDS" -lt "$end" ] || fail "the nodes do not hold everything: $answer"
        pause 0.01
    done
    held=$EPOCHREALTIME
    # Replicas can connect only some time later.
    until greets_at "${member_mysql[leader]}"; do
        [ "$SECONDS" -lt "$end" ] || fail "${members[leader]} takes no replicas"
        pause 0.01
    done
}

# pull_by_members: as pull_by_node, with three nodes and a majority of them.
pull_by_members() {
    local start=$EPOCHREALTIME begun
    start_members
    wait_for_members
    seconds=$(seconds_between "$start" "$held")
    begun=$(awk '/dump begins/ { print $1; exit }' "$folder/${members[leader]}.log")
    dump_seconds=$(seconds_between "$(date --date="$begun" +%s.%N)" "$held")
}

end_members() {
    local index
    for index in "${!members[@]}"; do end_process TERM "${member_pids[index]}"; done
    member_pids=()
    for index in "${!members[@]}"; do put_away "$folder/${members[index]}"; done
}
