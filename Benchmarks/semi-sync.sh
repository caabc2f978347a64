# Measures how long clients of a semi-synchronous primary wait for their commits, and what a commit costs; sourced by scripts/bench.
#
# A machine's speed changes from one second to the next. So MySQL's replica, the limit and each side have a primary of their own, all run at the same
# time, and the clients go from one primary to the next in short turns. A primary with its replica or nodes is a setup.
# shellcheck shell=bash

semi_sync_turns=5
commits_of_each=([1]=400 [16]=30) # in each turn, by the number of clients
warm_up_commits=100
counted_commits=300 # while system calls are counted
idle_seconds=2

# Setups

declare -A setups=()
# measured is the first part of the keys, and roles lists the processes that acknowledge commits, as NAME=PID[ PID]….
setup_variables=(side measured roles commits_of_each primary_port primary_pid replica_port intermediate_port node_port admin_port peer_port node_pid
    member_mysql member_admin member_peer member_pids leader followers term limit_pids)

# at_setup NAME COMMAND…: runs the command with the variables of this setup, and keeps its changes of them. A new setup begins with the global ones.
at_setup() {
    eval "${setups[$1]:-$(declare -p "${setup_variables[@]}")}"
    "${@:2}"
    setups[$1]=$(declare -p "${setup_variables[@]}")
}

# at_sides COMMAND…
at_sides() {
    local name
    for name in "${sides[@]}"; do at_setup "$name" "$@"; done
}

# prepare_side SIDE
prepare_side() {
    side=$1
    reserve_ports
    start_primary "$side-primary"
    install_semi_sync
}

install_semi_sync() { sql --execute="INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'"; }

# set_semi_sync ON|OFF
set_semi_sync() { sql --execute="SET GLOBAL rpl_semi_sync_source_timeout = 4294967295 // SET GLOBAL rpl_semi_sync_source_enabled = $1"; }

# begin_waiting: turns semi-sync on. The first commits also wait until the primary has its replica.
begin_waiting() {
    set_semi_sync ON
    commit_rows 1 "$warm_up_commits"
}

end_waiting() {
    check_one_dump "$primary_port"
    check_settings "semi-sync: primary" "$primary_port" rpl_semi_sync_source_wait_point=AFTER_SYNC rpl_semi_sync_source_wait_for_replica_count=1
    set_semi_sync OFF
}

# attach_replica NAME SYNC_RELAY_LOG
attach_replica() {
    measured=$1.semi_sync roles=("replica=$replica_pid")
    sql_at "$replica_port" --execute="SET GLOBAL sync_relay_log = $2"
    # A replica that syncs each event is several times slower.
    [ "$2" -ne 1 ] || commits_of_each=([1]=100 [16]=5)
    check_settings "semi-sync: ${1//_/ }" "$replica_port" "sync_relay_log=$2" sync_binlog=0 innodb_flush_log_at_trx_commit=0
    reset_primary
    follow "$replica_port" "$primary_port"
    begin_waiting
}

detach_replica() {
    check_source "$replica_port" "$primary_port"
    end_waiting
    stop_following "$replica_port"
}

attach_limit() {
    reset_primary
    acknowledge_at_limit
    measured=limit.semi_sync roles=("all=${limit_pids[*]}")
    begin_waiting
}

detach_limit() {
    end_waiting
    end_limit
}

attach_node() {
    reset_primary
    pull_by_node
    measured=$side.semi_sync.one_node roles=("node=$node_pid")
    begin_waiting
}

detach_node() {
    end_waiting
    end_node
}

attach_members() {
    reset_primary
    start_members
    wait_for_members
    measured=$side.semi_sync.three_nodes
    roles=("all=${member_pids[*]}" "leader=${member_pids[leader]}" "follower=${member_pids[followers[0]]}" "other_follower=${member_pids[followers[1]]}")
    begin_waiting
}

detach_members() {
    check_members
    end_waiting
    end_members
}

# Measurements

# commit_rows CLIENTS COUNT: each client commits this many rows. Sets p50, p99 and pace.
commit_rows() {
    read -r p50 p99 pace < <("$folder/commit-clients" "$primary_port" bench "$1" "$2" "$next_row")
    next_row=$((next_row + $1 * $2))
}

acknowledged_commits() { sql --execute="SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_yes_tx'"; }

# measure_turn CLIENTS: records the clients' times, and what the processes of each role use for a commit.
measure_turn() {
    local key=$measured.$1 commits=$(($1 * commits_of_each[$1])) role p50 p99 pace acknowledged
    acknowledged=$(acknowledged_commits)
    # shellcheck disable=SC2086 # a list
    for role in "${roles[@]}"; do begin_usage "${role%=*}" ${role#*=}; done
    commit_rows "$1" "${commits_of_each[$1]}"
    record_turn "$key.p50_ms" "$p50" "$key.p99_ms" "$p99" "$key.commits_per_second" "$pace"
    # The work of a replica that is behind must not disturb the next turn.
    [[ ${roles[0]:-} != replica=* ]] ||
        sql_at "$replica_port" --execute="DO WAIT_FOR_EXECUTED_GTID_SET('$(sql --execute="SELECT @@GLOBAL.gtid_executed")', 60)"
    for role in "${roles[@]%=*}"; do
        end_usage "$role" "$commits"
        record_turn "$key.$role.processor_ms" "$processor_ms" "$key.$role.switches" "$switches" "$key.$role.voluntary_switches" "$voluntary_switches"
    done
    acknowledged=$(($(acknowledged_commits) - acknowledged))
    # The primary counts a group of commits once, and a group has at most one commit of each client.
    ((${#roles[@]} > 0 ? acknowledged * $1 >= commits : acknowledged == 0)) || fail "$key: the primary has waited $acknowledged times for $commits commits"
}

# note_turns CLIENTS
note_turns() {
    local key=$measured.$1
    note "$key: $(latest "$key.p50_ms") ms (p99 $(latest "$key.p99_ms")), $(latest "$key.commits_per_second") commits a second"
}

# measure_waits SETUP…: no setup is always the first.
measure_waits() {
    local names=("$@") clients turn index
    for clients in 1 16; do
        for ((turn = 0; turn < semi_sync_turns; turn++)); do
            for index in "${!names[@]}"; do at_setup "${names[(index + turn) % $#]}" measure_turn $clients; done
        done
        end_turns
        for index in "${!names[@]}"; do at_setup "${names[index]}" note_turns $clients; done
    done
}

# measure_calls: records the system calls of each of three nodes for a commit of one client.
measure_calls() {
    local role calls
    [ -n "$call_counter" ] || return 0
    for role in "${roles[@]:1}"; do
        count_calls "${role#*=}" "$folder/commit-clients" "$primary_port" bench 1 "$counted_commits" "$next_row" || fail "$call_counter has failed"
        next_row=$((next_row + counted_commits))
        record "$measured.1.${role%=*}.system_calls" "$(calculate "$calls / $counted_commits")"
    done
}

# begin_idling, end_idling: record the percent of a core that the leader and a follower use.
begin_idling() {
    begin_usage "$side.idle.leader" "${member_pids[leader]}"
    begin_usage "$side.idle.follower" "${member_pids[followers[0]]}"
}
end_idling() {
    local key
    for key in "$side".idle.{leader,follower}; do
        end_usage "$key" 1
        record "$key.percent" "$(calculate "$processor_ms / 1000 / $usage_seconds * 100")"
    done
}

without_semi_sync() {
    measured=primary.no_semi_sync roles=()
    reset_primary
}

measure_semi_sync() {
    local run name side='' measured='' roles=() leader='' followers=() term=''
    say "Commits of a semi-synchronous primary"
    start_replica
    choose_call_counter
    install_semi_sync
    sql_at "$replica_port" --execute="INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so' // SET GLOBAL rpl_semi_sync_replica_enabled = ON"
    for name in limit "${sides[@]}"; do at_setup "$name" prepare_side "$name"; done
    for ((run = 1; run <= runs; run++)); do
        at_setup replica attach_replica replica 10000
        at_sides attach_members
        at_setup limit attach_limit
        measure_waits replica limit "${sides[@]}"
        at_setup limit detach_limit
        at_sides measure_calls
        at_setup replica detach_replica
        at_sides begin_idling
        pause "$idle_seconds"
        at_sides end_idling
        at_sides detach_members

        at_setup syncing_replica attach_replica syncing_replica 1
        at_sides attach_node
        measure_waits syncing_replica "${sides[@]}"
        at_setup syncing_replica detach_replica
        at_sides detach_node

        at_setup none without_semi_sync
        measure_waits none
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
        [ "$clients" -ne 1 ] || row "three nodes, ms; other: the limit" "$key.1.p50_ms" limit.semi_sync.1.p50_ms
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
