# Starts and ends the two processes of limit.c, which stand where a leader and a follower would; sourced by scripts/bench.
# shellcheck shell=bash

limit_pids=()

# start_limit ROLE ARGUMENT…
start_limit() {
    mkdir -p "$folder/limit-files"
    : >"$folder/limit-$1.log"
    "$folder/limit" "$@" </dev/null >"$folder/limit-$1.log" 2>&1 &
    limit_pids+=($!)
    wait_for_process $! 10 "limit $1 to begin" grep -q ready "$folder/limit-$1.log"
}

# acknowledge_at_limit: the primary gets a semi-synchronous replica.
acknowledge_at_limit() {
    start_limit follower "${member_peer[1]}" "$folder/limit-files/follower"
    start_limit leader "$primary_port" "${member_peer[1]}" "$folder/limit-files/leader" bench
}

# serve_at_limit: one replica can read the primary's binlog at the second member's MySQL port.
serve_at_limit() {
    start_limit pass-first "${member_peer[0]}" "$primary_port" "$folder/limit-files/leader"
    start_limit sync-first "${member_mysql[1]}" "${member_peer[0]}" "$folder/limit-files/follower"
}

end_limit() {
    local pid
    for pid in "${limit_pids[@]}"; do end_process TERM "$pid"; done
    limit_pids=()
    put_away "$folder/limit-files"
}
