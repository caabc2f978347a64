# Measures what readers cost the primary and a node: many at the end of the log, and one with a backlog; sourced by scripts/bench.
# shellcheck shell=bash

drains=3 # in each run
waiting_readers=50
waiting_commits=500 # in each measurement

# check_cipher NAME PORT tls|plain CIPHER: fails unless a reader had the cipher that MySQL's client gets from this server, or none without TLS.
check_cipher() {
    local wanted=none
    if [ "$3" = tls ]; then
        wanted=$("$home/bin/mysql" --host=127.0.0.1 --port="$2" --user=bench --ssl-mode=REQUIRED --batch --skip-column-names \
            --execute="SHOW STATUS LIKE 'Ssl_cipher'" | cut -f 2)
        record_setting "TLS of readers: $1" "$4"
    fi
    [ "$4" = "$wanted" ] || fail "$1: the reader's cipher is $4, not $wanted"
}

# measure_crowd NAME PORT PID READERS tls|plain: records the server's processor time for each commit while readers wait for it.
measure_crowd() {
    local key=$1.waiting.$4.$5 from to p50 p99 pace cipher
    coproc crowd { exec "$folder/waiting-readers" "$primary_port" "$2" bench "$4" "$5" "$waiting_commits" "$next_row"; }
    # shellcheck disable=SC2154 # coproc sets it
    load_pid=$crowd_PID from=${crowd[0]} to=${crowd[1]} next_row=$((next_row + waiting_commits + 1))
    read -r -u "$from" _ || fail "$1: the readers could not connect"
    begin_usage server "$3"
    echo >&"$to"
    read -r -u "$from" p50 p99 pace cipher || fail "$1: the readers did not get all rows"
    end_usage server "$waiting_commits"
    echo >&"$to"
    wait "$load_pid"
    load_pid=
    check_cipher "$1" "$2" "$5" "$cipher"
    record "$key.processor_ms" "$processor_ms" "$key.p50_ms" "$p50" "$key.p99_ms" "$p99" "$key.commits_per_second" "$pace"
    note "$1, $4 readers, $5: processor $processor_ms ms, the last reader after $p50 ms (p99 $p99), $pace commits a second"
}

measure_crowds_of_primary() {
    local crowd_kind
    for crowd_kind in "0 plain" "$waiting_readers plain" "$waiting_readers tls"; do
        reset_primary
        measure_crowd primary "$primary_port" "$primary_pid" "${crowd_kind% *}" "${crowd_kind#* }"
    done
}

measure_crowds_of_node() {
    reset_primary
    pull_by_node
    measure_crowd "$side" "$node_port" "$node_pid" 0 plain
    measure_crowd "$side" "$node_port" "$node_pid" "$waiting_readers" plain
    measure_crowd "$side" "$node_port" "$node_pid" "$waiting_readers" tls
    record "$side.waiting.memory_mib" "$(node_memory)"
    end_node
}

# drain PORT tls|plain: reads all events that a server has. Sets seconds, events, bytes and cipher.
drain() { read -r seconds events bytes cipher < <("$folder/null-reader" "$1" bench "$2"); }

# measure_drain NAME PORT PID WORKLOAD tls|plain
measure_drain() {
    begin_usage server "$3"
    drain "$2" "$5"
    end_usage server 1000
    check_cipher "$1" "$2" "$5" "$cipher"
    record "$1.serve.$4.$5.seconds" "$seconds" "$1.serve.$4.$5.processor_seconds" "$processor_ms"
}

# serve_backlog WORKLOAD: the primary and a node take turns to serve the primary's binlog.
serve_backlog() {
    local transport turn seconds events bytes cipher primary_events primary_bytes
    pull_by_node
    node_memory >/dev/null
    for transport in plain tls; do
        for ((turn = 1; turn <= drains; turn++)); do
            measure_drain primary "$primary_port" "$primary_pid" "$1" $transport
            primary_events=$events primary_bytes=$bytes
            measure_drain "$side" "$node_port" "$node_pid" "$1" $transport
            # A node does not store STOP and PREVIOUS_GTIDS, and writes its own ROTATE and FORMAT_DESCRIPTION.
            ((primary_events - events <= 4 && primary_bytes - bytes <= 1024)) ||
                fail "the node serves $events events of $bytes bytes, the primary $primary_events of $primary_bytes"
        done
        note "$side, $1 events, $transport: $seconds s, processor $processor_ms s"
    done
    record "$side.serve.$1.memory_mib" "$(node_memory)"
    end_node
}

measure_readers() {
    local run workload
    say "$waiting_readers readers at the end of the log"
    for ((run = 1; run <= runs; run++)); do
        measure_crowds_of_primary
        take_turns "$run" measure_crowds_of_node
    done
    reset_primary
    say "One reader with a backlog"
    for workload in large small; do
        write_events $workload
        for ((run = 1; run <= runs; run++)); do take_turns "$run" serve_backlog $workload; done
    done
}

print_readers() {
    local transport workload key
    local -A words=([plain]="without TLS" [tls]="with TLS")
    heading "Readers at the end of the log. Other: the primary"
    row "no reader: processor time for a commit, ms" waiting.0.plain.processor_ms primary.waiting.0.plain.processor_ms
    for transport in plain tls; do
        key=waiting.$waiting_readers.$transport
        row "$waiting_readers readers ${words[$transport]}: processor time for a commit, ms" "$key.processor_ms" "primary.$key.processor_ms"
        row "  from INSERT until the last reader has the row, ms" "$key.p50_ms" "primary.$key.p50_ms"
        pace_row "$key.commits_per_second" "primary.$key.commits_per_second"
    done
    row "largest memory, MiB" waiting.memory_mib
    heading "One reader with a backlog. Other: the primary"
    for workload in large small; do
        for transport in plain tls; do
            key=serve.$workload.$transport
            row "$(title_of $workload) ${words[$transport]}, s" "$key.seconds" "primary.$key.seconds" "$([ "$key" != serve.small.plain ] || echo 3)"
            row "  processor time, s" "$key.processor_seconds" "primary.$key.processor_seconds"
        done
        row "  largest memory, MiB" "serve.$workload.memory_mib"
    done
    echo "
Processor time is that of the whole server: the primary also runs the commit, and the node also stores it. A commit comes every 4 ms, or later if
a reader does not have the previous row yet. The readers discard the events. A backlog is in the page cache, and is read $drains times in each run."
}
