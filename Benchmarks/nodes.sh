# Starts and ends the MySQL servers and kingbus-nodes that scripts/bench measures; sourced after measuring.sh.
# shellcheck shell=bash

members=(n1 n2 n3)
next_row=1 # the id of the next row in bench.delay

# Sides: "today", and with --beside also "beside". Each is a kingbus-node that is measured.

sides=(today)
declare -A node_programs=()

# take_turns RUN COMMAND…: runs the command for each side, with $side set. No side is always the first.
take_turns() {
    local index side
    for index in "${!sides[@]}"; do
        side=${sides[(index + $1 - 1) % ${#sides[@]}]}
        "${@:2}"
    done
}

# Ports

# reserve_block: sets base to the first of 20 free ports. The servers come and go, so a lock keeps other runs away from them until this one ends.
reserve_block() {
    local port lock
    for ((base = 16400; base < 17400; base += 20)); do
        mkdir -p "/tmp/kingbus-bench-ports.$base"
        exec {lock}<"/tmp/kingbus-bench-ports.$base"
        if flock --nonblock "$lock"; then
            for ((port = base; port < base + 20; port++)); do [ "$(free_port $port)" -eq $port ] || break; done
            [ $port -lt $((base + 20)) ] || break
        fi
        exec {lock}<&-
    done
    [ $base -lt 17400 ] || fail "there are no free ports from 16400 to 17399"
}

# reserve_ports: chooses all ports from one block.
reserve_ports() {
    local base
    reserve_block
    primary_port=$base replica_port=$((base + 1)) intermediate_port=$((base + 2))
    node_port=$((base + 3)) admin_port=$((base + 4)) peer_port=$((base + 5))
    member_mysql=($((base + 6)) $((base + 7)) $((base + 8)))
    member_admin=($((base + 9)) $((base + 10)) $((base + 11)))
    member_peer=($((base + 12)) $((base + 13)) $((base + 14)))
    recovered_port=$((base + 18)) spare_port=$((base + 19))
}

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
    end_silence
    for pid in $(jobs -pr); do end_process KILL "$pid"; done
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

# MySQL servers

# The network namespaces of the servers that have their own, by port.
port_spaces=()

# sql_at PORT OPTION…
sql_at() {
    local port=$1
    shift
    ${port_spaces[port]:+nsenter "--net=${port_spaces[port]}"} \
        "$home/bin/mysql" --host=127.0.0.1 --port="$port" --user=root --ssl-mode=DISABLED --batch --skip-column-names --delimiter=// "$@"
}
sql() { sql_at "$primary_port" "$@"; }

# start_server NAME PORT ID OPTION…: sets server_pid.
start_server() {
    local server=$1 port=$2 id=$3
    shift 3
    ${port_spaces[port]:+nsenter "--net=${port_spaces[port]}"} \
        "$home/bin/server" "$folder/$server" --port="$port" --server-id="$id" --loose-innodb-redo-log-capacity=1G --innodb-flush-method=O_DIRECT \
        "$@" >"$folder/$server.log" 2>&1 </dev/null &
    server_pid=$!
}

# start_primary NAME
start_primary() {
    start_server "$1" "$primary_port" 1 --sync-binlog=0 --innodb-flush-log-at-trx-commit=0 --innodb-buffer-pool-size=512M
    primary_pid=$server_pid
    wait_for_process "$primary_pid" 60 "the primary to answer" sql --execute="SELECT 1"
    # mysqlbinlog, the node and null-reader share one account. It has no password, so that its login needs no key exchange.
    sql <Benchmarks/workloads.sql
    check_settings primary "$primary_port" version sync_binlog=0 innodb_flush_log_at_trx_commit=0
}

# prepare_replica PID PORT: waits for a server, and gives it the primary's tables.
prepare_replica() {
    wait_for_process "$1" 60 "a server to answer" sql_at "$2" --execute="SELECT 1"
    (echo "SET sql_log_bin = 0 //" && cat Benchmarks/workloads.sql) | sql_at "$2"
}

# start_replica: starts the replica, unless it runs already.
start_replica() {
    [ -z "$replica_pid" ] || return 0
    start_server replica "$replica_port" 2 --sync-binlog=0 --innodb-flush-log-at-trx-commit=0
    replica_pid=$server_pid
    prepare_replica "$replica_pid" "$replica_port"
}

# follow PORT SOURCE_PORT: empties a server and makes it a replica. MySQL 9.7 would use TLS by default, and the nodes here do not.
follow() {
    sql_at "$1" --execute="RESET REPLICA ALL // RESET BINARY LOGS AND GTIDS // SET sql_log_bin = 0 // TRUNCATE bench.delay // TRUNCATE bench.large //
        CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = $2, SOURCE_USER = 'bench', SOURCE_AUTO_POSITION = 1,
        SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_CONNECT_RETRY = 1 // START REPLICA //" 2>>"$folder/replica.log"
}

# stop_following PORT
stop_following() { sql_at "$1" --execute="STOP REPLICA" 2>>"$folder/replica.log"; }

# end_dumps PORT: ends the dumps of readers that have left. MySQL notices that only when it sends the next event.
end_dumps() {
    local id
    for id in $(sql_at "$1" --execute="SELECT id FROM performance_schema.processlist WHERE command LIKE 'Binlog Dump%'"); do
        echo "KILL $id //"
    done | sql_at "$1" --force 2>/dev/null || true
}

# What a result says about a server is read from that server.

# check_settings NAME PORT VARIABLE[=VALUE]…: records the variables of a MySQL server, and fails if one does not have its value.
check_settings() {
    local wanted variables=("${@:3}") columns values index=0 found=''
    printf -v columns ', @@GLOBAL.%s' "${variables[@]%=*}"
    read -r -a values < <(sql_at "$2" --execute="SELECT ${columns#,}")
    for wanted in "${variables[@]}"; do
        [[ $wanted != *=* || ${wanted#*=} == "${values[index]}" ]] || fail "$1: ${wanted%=*} is ${values[index]}, not ${wanted#*=}"
        found+="${found:+, }${wanted%=*}=${values[index]}"
        index=$((index + 1))
    done
    record_setting "$1" "$found"
}

# check_one_dump PORT: fails unless a MySQL server has exactly one reader of its binlog, without TLS.
check_one_dump() {
    local found
    found=$(sql_at "$1" --execute="SELECT GROUP_CONCAT(connection_type) FROM performance_schema.threads WHERE processlist_command LIKE 'Binlog Dump%'")
    [ "$found" = TCP/IP ] || fail "the server at port $1 should have one reader without TLS, but has: $found"
}

# check_source PORT SOURCE_PORT: fails unless a replica reads from this port without TLS, and applies what it reads.
check_source() {
    local found
    found=$(sql_at "$1" --database=performance_schema --execute="SELECT CONCAT_WS(' ', port, ssl_allowed, receiver.service_state, applier.service_state)
        FROM replication_connection_configuration, replication_connection_status AS receiver, replication_applier_status AS applier")
    [ "$found" = "$2 NO ON ON" ] || fail "the replica at port $1 should read from port $2 without TLS; its port, TLS and threads are: $found"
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

# write_events large|small: the workloads that are stored and served.
write_events() {
    if [ "$1" = large ]; then write_workload "CALL write_large(3660) //"; else write_workload "CALL write_small(8200) //"; fi
    record "primary.$1.bytes" "$binlog_bytes"
}

# title_of large|small
title_of() { printf '%.0f MB of %s events' "$(calculate "$(value "primary.$1.bytes") / 1e6")" "$1"; }

# reset_primary: removes all transactions, so that a new chain of servers can begin.
reset_primary() {
    end_dumps "$primary_port"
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
    "${node_programs[$side]}" --name bench --data-dir "$folder/$side-node" --min-free 1GiB --replica-user bench \
        --upstream "mysql://bench@127.0.0.1:$primary_port?ssl-mode=disabled" --mysql-listen "127.0.0.1:$node_port" \
        --admin-listen "127.0.0.1:$admin_port" --peer-listen "127.0.0.1:$peer_port" </dev/null >"$folder/$side-node.log" 2>&1 &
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
    begun=$(awk '/started the binlog dump/ { print $1; exit }' "$folder/$side-node.log")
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
    put_away "$folder/$side-node"
}

# Three nodes

make_secret() { [ -f "$folder/secret" ] || (umask 077 && od -An -tx1 -N32 /dev/urandom | tr -d ' \n' >"$folder/secret"); }

# start_members: starts three empty nodes that form a cluster.
start_members() {
    local index list=''
    make_secret
    for index in "${!members[@]}"; do list+=${list:+,}${members[index]}=127.0.0.1:${member_peer[index]}; done
    for index in "${!members[@]}"; do
        # Otherwise wait_for_members could read the log of the previous cluster, before the new process has opened it.
        : >"$folder/$side-${members[index]}.log"
        "${node_programs[$side]}" --name "${members[index]}" --data-dir "$folder/$side-${members[index]}" --min-free 1GiB --replica-user bench \
            --initial-cluster "$list" --secret-file "$folder/secret" \
            --upstream "mysql://bench@127.0.0.1:$primary_port?ssl-mode=disabled" --mysql-listen "127.0.0.1:${member_mysql[index]}" \
            --admin-listen "127.0.0.1:${member_admin[index]}" --peer-listen "127.0.0.1:${member_peer[index]}" \
            </dev/null >"$folder/$side-${members[index]}.log" 2>&1 &
        member_pids+=($!)
    done
}

# wait_for_members: waits until the leader has all of the primary's transactions, which are then durable on a majority. Sets held to that time,
# leader and followers to places in members, and term.
wait_for_members() {
    local end=$((SECONDS + 300)) index answer
    leader=
    until [ -n "$leader" ]; do
        for index in "${!members[@]}"; do
            kill -0 "${member_pids[index]}" 2>/dev/null || fail "${members[index]} has ended"
            ! grep -q 'started the binlog dump' "$folder/$side-${members[index]}.log" || leader=$index
        done
        pause 0.05
    done
    until status "${member_admin[leader]}" 2>/dev/null && has_executed; do
        kill -0 "${member_pids[leader]}" 2>/dev/null || fail "${members[leader]} has ended"
        [ "$SECONDS" -lt "$end" ] || fail "the nodes do not hold everything: $answer"
        pause 0.01
    done
    held=$EPOCHREALTIME
    followers=($(((leader + 1) % 3)) $(((leader + 2) % 3)))
    [[ $answer =~ \"term\":([0-9]+) ]] || fail "the leader reports no term: $answer"
    term=${BASH_REMATCH[1]}
    # Replicas can connect only some time later.
    for index in "${!members[@]}"; do
        wait_for_process "${member_pids[index]}" 30 "${members[index]} to let clients in" greets_at "${member_mysql[index]}"
    done
}

# check_members: fails unless all three nodes are voters and still have the leader and the term that wait_for_members has found.
check_members() {
    local index answer
    for index in "${!members[@]}"; do
        status "${member_admin[index]}"
        [[ $answer == *"\"leader\":\"${members[leader]}\""* && $answer =~ \"term\":${term}[,}] && $answer != *'"learner"'* ]] ||
            fail "the cluster has changed during a measurement; ${members[index]} reports: $answer"
    done
}

# pull_by_members: as pull_by_node, with three nodes and a majority of them.
pull_by_members() {
    local start=$EPOCHREALTIME begun
    start_members
    wait_for_members
    seconds=$(seconds_between "$start" "$held")
    begun=$(awk '/started the binlog dump/ { print $1; exit }' "$folder/$side-${members[leader]}.log")
    dump_seconds=$(seconds_between "$(date --date="$begun" +%s.%N)" "$held")
}

end_members() {
    local index
    for index in "${!members[@]}"; do end_process TERM "${member_pids[index]}"; done
    member_pids=()
    for index in "${!members[@]}"; do put_away "$folder/$side-${members[index]}"; done
}
