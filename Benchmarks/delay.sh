# Measures how long after its commit a row is on a replica; sourced by scripts/bench.
# shellcheck shell=bash

declare -A delay_commits=([idle]=250 [load]=150) # in each run

# time_rows COUNT: commits rows, and waits for each on the replica. Sets p50, p99, question and pace.
time_rows() {
    read -r p50 p99 question pace < <("$folder/commit-delay" "$primary_port" "$replica_port" bench "$1" "$next_row")
    next_row=$((next_row + $1))
}

# measure_chain NAME SOURCE_PORT: measures from the primary's commit to the row on the replica, which reads from this port.
measure_chain() {
    local state p50 p99 question pace
    follow "$replica_port" "$2"
    # The first rows also wait until the chain is connected.
    time_rows 20
    for state in idle load; do
        [ $state = idle ] || begin_load "CALL write_steadily() //"
        time_rows "${delay_commits[$state]}"
        [ $state = idle ] || end_load
        record "$1.delay.$state.p50_ms" "$p50" "$1.delay.$state.p99_ms" "$p99" "$1.delay.$state.commits_per_second" "$pace" replica.question_ms "$question"
        note "$1, $state: $p50 ms (p99 $p99), $pace commits a second"
    done
    check_source "$replica_port" "$2"
    check_one_dump "$primary_port"
    stop_following "$replica_port"
}

measure_delay_of_members() {
    reset_primary
    start_members
    wait_for_members
    measure_chain "$side" "${member_mysql[followers[0]]}"
    check_members
    end_members
}

measure_delay_of_limit() {
    reset_primary
    serve_at_limit
    measure_chain limit "${member_mysql[1]}"
    end_limit
}

# measure_delay_of_intermediate NAME SYNC_BINLOG FLUSH_LOG_AT_TRX_COMMIT
measure_delay_of_intermediate() {
    reset_primary
    end_dumps "$intermediate_port"
    sql_at "$intermediate_port" --execute="SET GLOBAL sync_binlog = $2, GLOBAL innodb_flush_log_at_trx_commit = $3"
    follow "$intermediate_port" "$primary_port"
    measure_chain "$1" "$intermediate_port"
    check_source "$intermediate_port" "$primary_port"
    # With the flush method of the tests' servers, InnoDB would never sync.
    check_settings "delay: ${1//_/ }" "$intermediate_port" "sync_binlog=$2" "innodb_flush_log_at_trx_commit=$3" innodb_flush_method=O_DIRECT \
        log_replica_updates=1
    stop_following "$intermediate_port"
}

measure_delay() {
    local run
    say "Delay: direct, at the limit, through three nodes, through an intermediate server"
    start_server intermediate "$intermediate_port" 3 --log-replica-updates
    intermediate_pid=$server_pid
    start_replica
    prepare_replica "$intermediate_pid" "$intermediate_port"
    check_settings "delay: replica" "$replica_port" sync_binlog=0 innodb_flush_log_at_trx_commit=0 sync_relay_log replica_parallel_workers
    for ((run = 1; run <= runs; run++)); do
        reset_primary
        measure_chain direct "$primary_port"
        measure_delay_of_intermediate durable_intermediate 1 1
        measure_delay_of_limit
        take_turns "$run" measure_delay_of_members
        measure_delay_of_intermediate unsynced_intermediate 0 2
    done
    end_process KILL "$intermediate_pid"
    intermediate_pid=
}

print_delay() {
    local state key
    for state in idle load; do
        key=delay.$state
        heading "Delay to a replica at a follower$([ $state = idle ] || echo ", under load")"
        plain_row "a replica of the primary itself, ms" "direct.$key.p50_ms"
        row "other: the limit, ms" "$key.p50_ms" "limit.$key.p50_ms"
        row "other: a durable intermediate server, ms" "$key.p50_ms" "durable_intermediate.$key.p50_ms"
        row "  p99" "$key.p99_ms" "durable_intermediate.$key.p99_ms"
        pace_row "$key.commits_per_second" "durable_intermediate.$key.commits_per_second"
        row "other: an intermediate server that does not sync, ms" "$key.p50_ms" "unsynced_intermediate.$key.p50_ms"
    done
    echo "
From the primary's OK until the replica shows the row, with a commit every 10 ms. The replica is asked every 0.1 ms, and one question takes
$(figure "$(value replica.question_ms)") ms. Under load: another client also commits 80 KB every 10 ms. No connection has TLS."
}
