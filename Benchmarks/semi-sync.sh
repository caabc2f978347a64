# Measures how long clients of a semi-synchronous primary wait for their commits, and what a commit costs; sourced by scripts/bench.
# shellcheck shell=bash

declare -A commits_of_each=([1]=2000 [16]=150) # in each measurement, by the number of clients
warm_up_commits=100
counted_commits=500 # while system calls are counted
idle_seconds=2

# commit_rows CLIENTS COUNT: each client commits this many rows. Sets p50, p99 and pace.
commit_rows() {
    read -r p50 p99 pace < <("$folder/commit-clients" "$primary_port" bench "$1" "$2" "$next_row")
    next_row=$((next_row + $1 * $2))
}

acknowledged_commits() { sql --execute="SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_yes_tx'"; }

# measure_waits KEY [ROLE=PID[,PID]…]…: records the clients' times, and what the processes of each role use for a commit. With roles, the primary
# must have waited for an ACK of each commit.
measure_waits() {
    local key=$1 clients commits role pids p50 p99 pace acknowledged text
    shift
    # The first commits also wait until the primary has its replica.
    commit_rows 1 "$warm_up_commits"
    for clients in 1 16; do
        commits=$((clients * commits_of_each[$clients])) acknowledged=$(acknowledged_commits) text=''
        for role in "$@"; do
            IFS=, read -r -a pids <<<"${role#*=}"
            begin_usage "${role%=*}" "${pids[@]}"
        done
        commit_rows "$clients" "${commits_of_each[$clients]}"
        for role in "${@%=*}"; do
            end_usage "$role" "$commits"
            record "$key.$clients.$role".processor_ms "$processor_ms" "$key.$clients.$role".switches "$switches" \
                "$key.$clients.$role".voluntary_switches "$voluntary_switches"
            text+=", $role $processor_ms ms"
        done
        acknowledged=$(($(acknowledged_commits) - acknowledged))
        # The primary counts a group of commits once, and a group has at most one commit of each client.
        (($# > 0 ? acknowledged * clients >= commits : acknowledged == 0)) || fail "$key: the primary has waited $acknowledged times for $commits commits"
        record "$key.$clients.p50_ms" "$p50" "$key.$clients.p99_ms" "$p99" "$key.$clients.commits_per_second" "$pace"
        note "$key, $clients clients: $p50 ms (p99 $p99), $pace commits a second$text"
    done
    [ $# -eq 0 ] || check_one_dump "$primary_port"
}

# measure_calls KEY PID: records the system calls of a process for each commit of one client.
measure_calls() {
    local calls
    [ -n "$call_counter" ] || return 0
    count_calls "$2" "$folder/commit-clients" "$primary_port" bench 1 "$counted_commits" "$next_row" || fail "$call_counter has failed"
    next_row=$((next_row + counted_commits))
    record "$1.system_calls" "$(calculate "$calls / $counted_commits")"
}

# measure_idle: records the percent of a core that the leader and a follower use after the last commit.
measure_idle() {
    local start=$EPOCHREALTIME role
    begin_usage leader "${member_pids[leader]}"
    begin_usage follower "${member_pids[followers[0]]}"
    pause "$idle_seconds"
    for role in leader follower; do
        end_usage $role "$(calculate "($EPOCHREALTIME - $start) * 1000 / 100")"
        record "$side.idle.$role.percent" "$processor_ms"
    done
}

# set_semi_sync ON|OFF
set_semi_sync() { sql --execute="SET GLOBAL rpl_semi_sync_source_timeout = 4294967295 // SET GLOBAL rpl_semi_sync_source_enabled = $1"; }

# measure_semi_sync_replica NAME SYNC_RELAY_LOG
measure_semi_sync_replica() {
    sql_at "$replica_port" --execute="SET GLOBAL sync_relay_log = $2"
    # A replica that syncs each event is several times slower.
    [ "$2" -ne 1 ] || local -A commits_of_each=([1]=400 [16]=40)
    reset_primary
    follow "$replica_port" "$primary_port"
    set_semi_sync ON
    measure_waits "$1.semi_sync" "replica=$replica_pid"
    check_settings "semi-sync: ${1//_/ }" "$replica_port" "sync_relay_log=$2" sync_binlog=0 innodb_flush_log_at_trx_commit=0
    check_settings "semi-sync: primary" "$primary_port" rpl_semi_sync_source_wait_point=AFTER_SYNC rpl_semi_sync_source_wait_for_replica_count=1
    set_semi_sync OFF
    stop_following "$replica_port"
}

measure_semi_sync_node() {
    reset_primary
    pull_by_node
    set_semi_sync ON
    measure_waits "$side.semi_sync.one_node" "node=$node_pid"
    set_semi_sync OFF
    end_node
}

measure_semi_sync_members() {
    local key=$side.semi_sync.three_nodes
    reset_primary
    start_members
    wait_for_members
    set_semi_sync ON
    measure_waits "$key" "all=$(IFS=, && echo "${member_pids[*]}")" "leader=${member_pids[leader]}" "follower=${member_pids[followers[0]]}" \
        "other_follower=${member_pids[followers[1]]}"
    measure_idle
    measure_calls "$key.1.leader" "${member_pids[leader]}"
    measure_calls "$key.1.follower" "${member_pids[followers[0]]}"
    measure_calls "$key.1.other_follower" "${member_pids[followers[1]]}"
    check_members
    set_semi_sync OFF
    end_members
}

measure_semi_sync() {
    local run
    say "Commits of a semi-synchronous primary"
    start_replica
    choose_call_counter
    sql --execute="INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'"
    sql_at "$replica_port" --execute="INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so' // SET GLOBAL rpl_semi_sync_replica_enabled = ON"
    for ((run = 1; run <= runs; run++)); do
        reset_primary
        measure_waits primary.no_semi_sync
        measure_semi_sync_replica syncing_replica 1
        measure_semi_sync_replica replica 10000
        take_turns "$run" measure_semi_sync_members
        take_turns "$run" measure_semi_sync_node
    done
}

print_semi_sync() {
    local clients title role key=semi_sync.three_nodes
    for clients in 1 16; do
        heading "Semi-sync, clients: $clients. Other: a replica that does not sync"
        plain_row "from INSERT to OK without semi-sync, ms" "primary.no_semi_sync.$clients.p50_ms"
        for title in "one node" "three nodes"; do
            row "$title, ms" "semi_sync.${title/ /_}.$clients.p50_ms" "replica.semi_sync.$clients.p50_ms"
            row "  p99" "semi_sync.${title/ /_}.$clients.p99_ms" "replica.semi_sync.$clients.p99_ms"
            row "  commits a second" "semi_sync.${title/ /_}.$clients.commits_per_second" "replica.semi_sync.$clients.commits_per_second"
        done
        row "three nodes, ms; other: a replica that syncs its relay log" "$key.$clients.p50_ms" "syncing_replica.semi_sync.$clients.p50_ms"
        row "processor time of one node for a commit, ms" "semi_sync.one_node.$clients.node.processor_ms" "replica.semi_sync.$clients.replica.processor_ms"
        row "processor time of three nodes for a commit, ms" "$key.$clients.all.processor_ms"
    done
    heading "Each of three nodes, for a commit of one client"
    for role in leader follower other_follower; do
        row "${role/_/ }: processor time, ms" "$key.1.$role.processor_ms"
        row "  context switches" "$key.1.$role.switches"
        row "  voluntary ones" "$key.1.$role.voluntary_switches"
        if [ -n "$call_counter" ]; then row "  system calls, in a separate run" "$key.1.$role.system_calls"; else echo "  system calls: not counted"; fi
    done
    heading "Three nodes without commits"
    for role in leader follower; do row "$role, percent of a core" "idle.$role.percent"; done
}
