# Measures transactions of one row; sourced by scripts/bench.
# shellcheck shell=bash

small_commits=1000 # one after another, in each run
backlog=100000     # transactions that exist before the nodes start

# measure_path NAME READER_PORT: measures one client, first alone, then while another client writes without a pause.
measure_path() {
    local state p50 p99 pace
    for state in alone busy; do
        [ $state = alone ] || begin_load "CALL write_busily() //"
        read -r p50 p99 pace < <("$folder/commit-path" "$primary_port" "$2" bench "$small_commits" "$next_row")
        next_row=$((next_row + small_commits + 1))
        [ $state = alone ] || end_load
        record "$1.path.$state.p50_ms" "$p50" "$1.path.$state.p99_ms" "$p99" "$1.path.$state.commits_per_second" "$pace"
        note "$1, $state: $p50 ms (p99 $p99), $pace commits a second"
    done
}

measure_path_of_members() {
    reset_primary
    start_members
    wait_for_members
    measure_path "$side" "${member_mysql[leader]}"
    check_members
    end_members
}

# measure_syncs PROGRAMS: measures an fdatasync while this many programs call it at the same time.
measure_syncs() {
    local writer writers=() p50 p99
    for ((writer = 1; writer <= $1; writer++)); do
        "$folder/sync-time" "$folder/syncs.$writer" 2000 >"$folder/sync-times.$writer" &
        writers+=($!)
    done
    for writer in "${writers[@]}"; do wait "$writer" || fail "the disk's fdatasync could not be measured"; done
    for ((writer = 1; writer <= $1; writer++)); do
        read -r p50 p99 <"$folder/sync-times.$writer"
        record "disk.fdatasync.$1.p50_ms" "$p50" "disk.fdatasync.$1.p99_ms" "$p99"
        put_away "$folder/syncs.$writer"
    done
}

store_backlog() {
    pull_by_node
    record "$side.backlog.one_node.commits_per_second" "$(calculate "$backlog / $dump_seconds")"
    note "$side, a backlog: one node $dump_seconds s"
    end_node
    pull_by_members
    record "$side.backlog.three_nodes.commits_per_second" "$(calculate "$backlog / $dump_seconds")"
    note "$side, a backlog: three nodes $dump_seconds s"
    end_members
}

measure_commits() {
    local run
    say "Commits of one row each"
    for ((run = 1; run <= runs; run++)); do
        measure_syncs 1
        measure_syncs 3
        reset_primary
        measure_path primary "$primary_port"
        take_turns "$run" measure_path_of_members
    done
    write_workload "CALL write_single($backlog) //"
    for ((run = 1; run <= runs; run++)); do take_turns "$run" store_backlog; done
}

print_commits() {
    local state
    heading "Transactions of one row. Other: the primary"
    for state in alone busy; do
        row "from INSERT to the row in a dump, $state, ms" "path.$state.p50_ms" "primary.path.$state.p50_ms"
        row "  p99" "path.$state.p99_ms" "primary.path.$state.p99_ms"
        row "  commits a second" "path.$state.commits_per_second" "primary.path.$state.commits_per_second"
    done
    row "one node stores a backlog, commits a second" backlog.one_node.commits_per_second
    row "three nodes store it" backlog.three_nodes.commits_per_second
    plain_row "fdatasync after 4 KiB, ms" disk.fdatasync.1.p50_ms
    plain_row "  of three programs at once" disk.fdatasync.3.p50_ms
    echo "
The dump comes from the primary, or from the leader of three nodes, where the row is durable on two of them. The client waits for the row before
its next INSERT. Busy: another client writes without a pause. Backlog: transactions that exist before the nodes start."
}
