# Measures how fast a binlog is stored; sourced by scripts/bench.
# shellcheck shell=bash

large_rows=131072 # of 8 KB: 1 GB

# pull_by_mysqlbinlog: copies the primary's binlog. Sets seconds, and synced_seconds with the time that it takes to make the copy durable.
pull_by_mysqlbinlog() {
    local start=$EPOCHREALTIME bytes
    mkdir "$folder/raw"
    "$home/bin/mysqlbinlog" --read-from-remote-server --raw --to-last-log --host=127.0.0.1 --port="$primary_port" --user=bench \
        --ssl-mode=DISABLED --result-file="$folder/raw/" binlog.000001 2>"$folder/mysqlbinlog.log"
    seconds=$(seconds_between "$start" "$EPOCHREALTIME")
    sync --data "$folder"/raw/*
    synced_seconds=$(seconds_between "$start" "$EPOCHREALTIME")
    bytes=$(cat "$folder"/raw/* | wc -c)
    [ "$bytes" -eq "$binlog_bytes" ] || fail "mysqlbinlog has pulled $bytes bytes of $binlog_bytes"
    put_away "$folder/raw"
}

# write_by_dd: writes as many bytes as the primary's binlog has, and makes them durable. Sets seconds.
write_by_dd() {
    local start=$EPOCHREALTIME
    dd if=/dev/zero of="$folder/zeros" bs=1M count="$binlog_bytes" iflag=count_bytes conv=fdatasync status=none
    seconds=$(seconds_between "$start" "$EPOCHREALTIME")
    put_away "$folder/zeros"
}

# write_by_three: three programs at once each write as many bytes, and make them durable after each MiB. Sets seconds.
write_by_three() {
    local start=$EPOCHREALTIME writer pids=()
    for writer in 1 2 3; do
        "$folder/plain-writer" "$folder/plain.$writer" "$binlog_bytes" &
        pids+=($!)
    done
    for writer in "${pids[@]}"; do wait "$writer" || fail "a plain writer has failed"; done
    seconds=$(seconds_between "$start" "$EPOCHREALTIME")
    for writer in 1 2 3; do put_away "$folder/plain.$writer"; done
}

# store_by_node WORKLOAD
store_by_node() {
    pull_by_node
    record "$side.store.$1.seconds" "$seconds" "$side.store.$1.from_dump_seconds" "$dump_seconds" "$side.store.$1.memory_mib" "$(node_memory)"
    note "$side: $seconds s ($dump_seconds s from the dump on)"
    end_node
}

store_by_members() {
    pull_by_members
    record "$side.store.three_nodes.seconds" "$seconds" "$side.store.three_nodes.from_dump_seconds" "$dump_seconds"
    note "$side, three nodes: $dump_seconds s from the dump on ($seconds s from their start)"
    end_members
}

# measure_storing WORKLOAD: mysqlbinlog, one node and dd take turns to store as many bytes as the primary's binlog has.
measure_storing() {
    local run
    write_events "$1"
    for ((run = 1; run <= runs; run++)); do
        pull_by_mysqlbinlog
        record "mysqlbinlog.store.$1.seconds" "$seconds" "mysqlbinlog.store.$1.synced_seconds" "$synced_seconds"
        note "mysqlbinlog: $seconds s (synced $synced_seconds s)"
        take_turns "$run" store_by_node "$1"
        write_by_dd
        record "dd.store.$1.seconds" "$seconds"
    done
}

# The transaction of 1 GB is measured once, for the node's memory.
store_large_transaction() {
    local key=$side.large_transaction
    pull_by_node
    record "$key.store_seconds" "$seconds" "$key.store_memory_mib" "$(node_memory)"
    drain "$node_port" plain
    record "$key.serve_seconds" "$seconds" "$key.serve_memory_mib" "$(node_memory)"
    [ "$bytes" -ge $((binlog_bytes - 4096)) ] || fail "the node serves $bytes bytes of the large transaction's $binlog_bytes"
    end_node
}

measure_throughput() {
    local run
    say "Storing 300 MB of 8 KB row events"
    measure_storing large
    for ((run = 1; run <= runs; run++)); do
        write_by_three
        record three_writers.store.large.seconds "$seconds"
        take_turns "$run" store_by_members
    done
    say "Storing 80 MB of events under 200 bytes"
    measure_storing small
    [ -n "$large" ] || return 0
    say "A transaction of 1 GB"
    write_workload "INSERT INTO large (body) WITH RECURSIVE numbers AS (SELECT 1 AS number UNION ALL SELECT number + 1 FROM numbers WHERE number < $large_rows) SELECT /*+ SET_VAR(cte_max_recursion_depth = $large_rows) */ REPEAT(SHA2(RAND(), 256), 125) FROM numbers //"
    take_turns 1 store_large_transaction
}

print_throughput() {
    local workload
    heading "Storing a binlog. Other: mysqlbinlog --raw"
    for workload in large small; do
        row "$(title_of $workload), one node, s" "store.$workload.seconds" "mysqlbinlog.store.$workload.seconds" 1
        row "  other: with sync after mysqlbinlog" "store.$workload.seconds" "mysqlbinlog.store.$workload.synced_seconds" 1
        row "  other: dd with fdatasync" "store.$workload.seconds" "dd.store.$workload.seconds"
        row "  largest memory, MiB" "store.$workload.memory_mib"
    done
    row "$(title_of large), three nodes, s" store.three_nodes.from_dump_seconds mysqlbinlog.store.large.seconds 0.4
    row "  other: three plain writers" store.three_nodes.from_dump_seconds three_writers.store.large.seconds 0.67
    if [ -n "$large" ]; then
        row "a transaction of 1 GB, one run: storing, s" large_transaction.store_seconds
        row "  largest memory, MiB" large_transaction.store_memory_mib
        row "  serving, s" large_transaction.serve_seconds
        row "  largest memory, MiB" large_transaction.serve_memory_mib
    fi
    echo "
One node: from its start with an empty data directory until everything is durable; mysqlbinlog --raw does not sync. Three nodes: from the beginning
of the dump until everything is durable on two of them. Plain writers: three processes write the same bytes, and call fdatasync after each MiB."
}
