# The part of scripts/bench-inspect that measures --since in a node's data directory; sourced after tools.sh.
# shellcheck shell=bash

since_aim=0.15
node_pid=''

end_node() {
    [ -n "$node_pid" ] || return 0
    kill -TERM "$node_pid" 2>/dev/null || true
    wait "$node_pid" 2>/dev/null || true
    node_pid=''
}

end_processes() {
    end_node
    end_server
}

# write_series MEBIBYTES: gives a new server that much binlog of one-row transactions, and starts it. Sets port, transactions and last_second.
write_series() {
    local data=$folder/server/data figures
    start_server
    sql --execute="SET sql_log_bin = 0 // CREATE USER bench@'127.0.0.1' // GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO bench@'127.0.0.1'"
    write_binlog sample "CALL write_small(1000) //"
    sql --execute="SHUTDOWN"
    wait "$server_pid" || true
    rm "$data"/binlog.*
    figures=$("$folder/binlog-series" "$folder/sample" "$data" "$1") || fail "the binlog could not be written"
    read -r transactions last_second <<<"$figures"
    port=$(free_port 17400)
    run_server --port="$port"
}

count_files() { find "$folder/node/$1" -type f 2>/dev/null | wc -l; }
is_indexed() { [ "$(count_files index)" -eq $(($(count_files segments) - 1)) ]; }

# store_series SEGMENT_MEBIBYTES: lets a node store the server's binlog and index its segments.
store_series() {
    local mysql_port admin_port
    mysql_port=$(free_port $((port + 1))) admin_port=$(free_port $((mysql_port + 1)))
    "$programs/kingbus-node" --name bench --data-dir "$folder/node" --min-free 1GiB --segment-size "$1MiB" \
        --upstream "mysql://bench@127.0.0.1:$port?ssl-mode=disabled" --mysql-listen "127.0.0.1:$mysql_port" \
        --admin-listen "127.0.0.1:$admin_port" --peer-listen "127.0.0.1:$(free_port $((admin_port + 1)))" </dev/null >"$folder/node.log" 2>&1 &
    node_pid=$!
    wait_for_process "$node_pid" 60 "the node to answer" "$programs/kingbus-ctl" segments --admin "http://127.0.0.1:$admin_port"
    "$programs/kingbus-ctl" wait --gtid "$(sql --execute="SELECT @@GLOBAL.gtid_executed")" --timeout 30m \
        --admin "http://127.0.0.1:$admin_port" >/dev/null
    end_server
    rm -rf "$folder/server"
    wait_for_process "$node_pid" 600 "the node to index its segments" is_indexed
    end_node
}

# measure_since MEBIBYTES OTHER: compares --since for the last minute with the program OTHER. Adds to objects, and sets since_report.
measure_since() {
    # Ten segments. The last one has no index, so it is nearly full: that is the slowest case.
    local segment=$((($1 + 9) / 10)) run theirs=() ours=() ratio verdict=missed last
    say "--since for the last minute of $1 MiB"
    write_series $(($1 - $1 / 100))
    store_series "$segment"
    local arguments=("$folder/node" --since "$((last_second - 60))")
    "$programs/binlog-inspect" "${arguments[@]}" >"$folder/ours"
    "$2" "${arguments[@]}" >"$folder/theirs"
    # Comments and the wording of events differ between releases.
    cmp <(awk '/^ *[0-9]/ { print $1 }' "$folder/ours") <(awk '/^ *[0-9]/ { print $1 }' "$folder/theirs") || fail "the two print other events"
    [ "$(wc -l <"$folder/ours")" -gt 1000 ] || fail "nearly nothing was printed"
    for ((run = 0; run < runs; run++)); do
        measure /dev/null "$2" "${arguments[@]}"
        theirs+=("$seconds")
        measure /dev/null "$programs/binlog-inspect" "${arguments[@]}"
        ours+=("$seconds")
    done
    ratio=$(calculate "$(median "${ours[@]}") / $(median "${theirs[@]}")")
    if holds "$ratio <= $since_aim"; then verdict=met; fi
    last=$(stat --format=%s "$(find "$folder/node/segments" -type f | sort | tail -n 1)")
    since_report=$(printf '%s\n%s' \
        "--since for the last minute of $1 MiB: $transactions transactions in $(count_files segments) segments, the last of $((last >> 20)) MiB" \
        "  $(median "${ours[@]}") s, and $(median "${theirs[@]}") s with release $("$2" --version): ratio $ratio, aim at most $since_aim: $verdict")
    objects+=("\"since\":{\"mebibytes\":$1,\"theirs_seconds\":$(list "${theirs[@]}"),\"seconds\":$(list "${ours[@]}")}")
    rm -rf "$folder/node"
}
