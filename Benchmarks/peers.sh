# Runs sysbench at sites with Kingbus, Group Replication and MySQL's own semi-sync; sourced by scripts/bench.
#
# A machine's speed changes from one second to the next. So all sites run at the same time, and sysbench goes from one to the next in short turns.
# A contender is a site, except that "synced" is the site "semi_sync" with sync_relay_log=1. The site "group" has the defaults of Group Replication, and
# "tuned" has its best settings.
# shellcheck shell=bash

peer_clients=(1 32)
peer_turn_seconds=2
# Transactions a second. At different rates, a server needs a different time for each.
peer_equal_rate=100
peer_idle_seconds=10
group_sites=(group tuned)
# The group expels a member as soon as it suspects it, has as many workers as Kingbus gives a replica, and only its primary leads the consensus.
tuned_options=(--group-replication-member-expel-timeout=0 --replica-parallel-workers=16 --group-replication-paxos-single-leader=ON)

is_group_site() { [[ " ${group_sites[*]} " == *" $site "* ]]; }

# start_kingbus_site SERVER_OPTION…
start_kingbus_site() {
    start_site_servers "$@"
    adopt_site
}

start_semi_sync_site() {
    local server
    start_site_servers --plugin-load-add=semisync_source.so --plugin-load-add=semisync_replica.so --rpl-semi-sync-replica-enabled=ON
    for server in db2 db3; do
        site_sql $server "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = $(port_of db1), SOURCE_USER = 'root',
            SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1 // START REPLICA //" 2>>"$folder/replica.log"
    done
    wait_for_replicas db1
    site_sql db1 "SET GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_enabled = ON"
}

is_group_complete() {
    [ "$(site_sql db1 "SELECT COUNT(*) FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE'")" = 3 ]
}

# start_group_site SERVER_OPTION…: the group's own protocol between the members, XCOM, needs no account.
start_group_site() {
    local server options=("$@")
    [ "$site" != tuned ] || options+=("${tuned_options[@]}")
    start_site_servers --plugin-load-add=group_replication.so --group-replication-start-on-boot=OFF "${options[@]}"
    for server in "${site_servers[@]}"; do
        site_sql "$server" "SET GLOBAL group_replication_group_name = '6b696e67-6275-7300-0000-000000000001',
            GLOBAL group_replication_communication_stack = 'XCOM', GLOBAL group_replication_recovery_get_public_key = ON,
            GLOBAL group_replication_local_address = '127.0.0.1:$(port_of "$server.group")',
            GLOBAL group_replication_group_seeds = '127.0.0.1:$(port_of db1.group)',
            GLOBAL group_replication_bootstrap_group = $([ "$server" = db1 ] && echo ON || echo OFF) //
            START GROUP_REPLICATION USER = 'root' // SET GLOBAL group_replication_bootstrap_group = OFF //" 2>>"$folder/group.log"
    done
    wait_for 120 "the group to have three members" is_group_complete
    check_settings "Group Replication: $site" "$(port_of db1)" replica_parallel_workers \
        group_replication_{single_primary_mode=1,consistency,member_expel_timeout,paxos_single_leader}
}

# run_sysbench OPTION… COMMAND
run_sysbench() {
    sysbench oltp_write_only --mysql-host=127.0.0.1 --mysql-port="$(port_of db1)" --mysql-user=bench --mysql-db=shop --tables=4 \
        --table-size=10000 --rand-type=uniform --percentile=99 "$@" >"$folder/sysbench.log" 2>&1
}

# check_contender: fails unless the commits at db1 have waited for other servers or nodes.
check_contender() {
    local unacknowledged="SELECT variable_value FROM performance_schema.global_status WHERE variable_name = 'Rpl_semi_sync_source_no_tx'"
    if is_group_site; then
        is_group_complete || fail "the group has lost a member"
        return
    fi
    check_settings "peers: semi-sync" "$(port_of db1)" rpl_semi_sync_source_enabled=1 rpl_semi_sync_source_wait_point=AFTER_SYNC
    [ "$(site_sql db1 "$unacknowledged")" = 0 ] || fail "$site: some commits have not waited for an ACK"
}

# The parts of a site whose processor time is measured: the beginning of their names, and the word in the keys.
declare -A peer_parts=([db]=servers [n]=nodes)

# begin_peer_usage KEY, end_peer_usage KEY COUNT: records the processor time of the site's servers and of its nodes, divided by the count. Sets
# peer_ms to each of them, and to their sum.
begin_peer_usage() {
    local part pids
    for part in "${!peer_parts[@]}"; do
        mapfile -t pids < <(site_processes "$part")
        [ "${#pids[@]}" -eq 0 ] || begin_usage "$1.${peer_parts[$part]}" "${pids[@]}"
    done
}
end_peer_usage() {
    local part
    peer_ms[$site.all]=0
    for part in "${peer_parts[@]}"; do
        [ -n "${usage_pids[$1.$part]:-}" ] || continue
        end_usage "$1.$part" "$2"
        record_turn "$1.$part.processor_ms" "$processor_ms" "$1.$part.switches" "$switches"
        peer_ms[$site.$part]=$processor_ms peer_ms[$site.all]=$(calculate "${peer_ms[$site.all]} + $processor_ms")
    done
}

# measure_peer_turn CONTENDER CLIENTS [RATE]: a turn ends when all servers have applied its transactions, so that it does not disturb the next one.
measure_peer_turn() {
    local site=${1/synced/semi_sync} key=$1.peers.$2${3:+.paced} server transactions pace p99
    if [ "$site" = semi_sync ]; then
        for server in db2 db3; do site_sql $server "SET GLOBAL sync_relay_log = $([ "$1" = synced ] && echo 1 || echo DEFAULT)"; done
    fi
    begin_peer_usage "$key"
    run_sysbench --threads="$2" --rate="${3:-0}" --time="$peer_turn_seconds" run
    wait_for_replicas db1
    read -r transactions pace p99 < <(tr -d '(' <"$folder/sysbench.log" |
        awk '$1 == "transactions:" { counts = $2 " " $3 } $1 == "99th" { print counts, $3 }')
    end_peer_usage "$key" "$transactions"
    record_turn "$key.per_second" "$pace" "$key.applied_per_second" "$(calculate "$transactions / $usage_seconds")" "$key.p99_ms" "$p99" \
        "$key.processor_ms" "${peer_ms[$site.all]}"
    check_contender
}

# measure_peer_pairs: records the servers' processor time at each side, divided by that with semi-sync just before or after it.
measure_peer_pairs() {
    local turn index side contenders=("${sides[@]}" semi_sync)
    for ((turn = 0; turn < turns; turn++)); do
        for index in "${!contenders[@]}"; do measure_peer_turn "${contenders[(index + turn) % ${#contenders[@]}]}" 1 "$peer_equal_rate"; done
        for side in "${sides[@]}"; do record "$side.peers.pairs" "$(calculate "${peer_ms[$side.servers]} / ${peer_ms[semi_sync.servers]}")"; done
    done
    end_turns
}

# measure_idle_peers: records the processor time of each second without clients.
measure_idle_peers() {
    local site
    for site in "${sides[@]}" semi_sync; do begin_peer_usage "$site.peers.idle"; done
    pause "$peer_idle_seconds"
    for site in "${sides[@]}" semi_sync; do end_peer_usage "$site.peers.idle" "$peer_idle_seconds"; done
    end_turns
}

measure_peers() {
    local site side run turn index clients sites=("${sides[@]}" "${group_sites[@]}" semi_sync)
    local contenders=("${sites[@]}" synced)
    local -A peer_ms=()
    say "sysbench beside Group Replication and MySQL's semi-sync"
    prepare_programs kingbus-ctl
    record_setting "peers: load" "$(sysbench --version), oltp_write_only"
    for side in "${sides[@]}"; do site=$side && start_kingbus_site; done
    for site in "${group_sites[@]}"; do start_group_site; done
    site=semi_sync && start_semi_sync_site
    for site in "${sites[@]}"; do
        run_sysbench prepare
        wait_for_replicas db1
    done
    for ((run = 1; run <= runs; run++)); do
        measure_peer_pairs
        measure_idle_peers
        for clients in "${peer_clients[@]}"; do
            for ((turn = 0; turn < turns; turn++)); do
                for index in "${!contenders[@]}"; do measure_peer_turn "${contenders[(index + turn) % ${#contenders[@]}]}" "$clients"; done
            done
            end_turns
            for index in "${contenders[@]}"; do note "$index.peers.$clients: $(latest "$index.peers.$clients.per_second") transactions a second"; done
        done
    done
    for site in "${sites[@]}"; do end_site; done
}

print_peers() {
    local clients other key
    for other in "group|Group Replication" "tuned|the same, tuned" "semi_sync|semi-sync" "synced|semi-sync, sync_relay_log=1"; do
        for clients in "${peer_clients[@]}"; do
            key=peers.$clients
            heading "sysbench, clients: $clients. Other: ${other#*|}"
            row "transactions a second" "$key.per_second" "${other%|*}.$key.per_second"
            row "  until all servers have applied them" "$key.applied_per_second" "${other%|*}.$key.applied_per_second"
            row "p99 of a transaction, ms" "$key.p99_ms" "${other%|*}.$key.p99_ms"
            row "processor time of all servers and nodes for one, ms" "$key.processor_ms" "${other%|*}.$key.processor_ms"
        done
    done
    heading "Processor time, ms. Other: semi-sync"
    for key in "1|a transaction of 1 client" "32|a transaction of 32 clients" "1.paced|one of $peer_equal_rate a second" "idle|an idle second"; do
        row "${key#*|}: the servers" "peers.${key%|*}.servers.processor_ms" "semi_sync.peers.${key%|*}.servers.processor_ms"
        row "  the nodes" "peers.${key%|*}.nodes.processor_ms"
        row "  context switches of the nodes" "peers.${key%|*}.nodes.switches"
    done
}

# ratio_to_groups KEY: prints today's value divided by that of each group, the lowest first.
ratio_to_groups() {
    local group_site
    for group_site in "${group_sites[@]}"; do printf '%s\n' "$(ratio {today,"$group_site"}".$1")"; done | sort -n
}

peer_aims() {
    aim "processor time of the servers for a transaction, divided by that with semi-sync at the same rate" "$(value today.peers.pairs)" at_most 1.03
    aim "transactions of 32 clients that all servers have applied, divided by Group Replication's best" \
        "$(ratio_to_groups peers.32.applied_per_second | head -n 1)" at_least 1
}
