# Measures failovers at a site whose replicas cannot keep up, beside Group Replication; sourced by scripts/bench.
#
# Each sync of each server and node takes a millisecond longer, and 32 clients of sysbench write without a pause.
# shellcheck shell=bash

busy_target=2s
# The backlog of transactions at which the tuned group slows its primary. The default is 25000.
tuned_threshold=1000
# The time of the load for a rate, and before a switchover.
busy_rate_seconds=10

# busy_sysbench SERVER OPTION… COMMAND: replaces the shell.
busy_sysbench() {
    exec sysbench oltp_update_non_index --mysql-host=127.0.0.1 --mysql-port="$(port_of "$1")" --mysql-user=bench --mysql-db=shop --tables=4 \
        --table-size=5000 --rand-type=uniform --report-interval=1 "${@:2}" >"$folder/sysbench.log" 2>&1
}

# start_busy_site: starts the site $site, which is a group or a side.
start_busy_site() {
    local -x LD_PRELOAD=$folder/slow-sync.so
    local disk=(--innodb-flush-method=fsync --innodb-redo-log-capacity=512M)
    if is_group_site; then start_group_site "${disk[@]}"; else start_kingbus_site "${disk[@]}"; fi
    site_sql db1 "CREATE TABLE shop.orders (id BIGINT PRIMARY KEY AUTO_INCREMENT)"
    (busy_sysbench db1 prepare)
    wait_for_replicas db1
    check_settings "busy-failover: $site" "$(port_of db2)" replica_parallel_workers
}

set_target_lag() { site_control failover settings --target-lag "$1" >/dev/null; }

# limit_backlog: sets the flow control of the site. The site "group" keeps its defaults.
limit_backlog() {
    local server
    case $site in
        today) set_target_lag "$busy_target" ;;
        tuned) for server in "${site_servers[@]}"; do site_sql "$server" "SET GLOBAL group_replication_flow_control_applier_threshold = $tuned_threshold"; done ;;
    esac
}

# begin_sysbench SERVER SECONDS: returns after this time, while the clients go on.
begin_sysbench() {
    busy_sysbench "$1" --threads=32 --time=0 run &
    site_pids[$site.load]=$!
    pause "$2"
    kill -0 "${site_pids[$site.load]}" || fail "sysbench has ended early"
}

# Prints the commits of each second of the load.
commits_per_second() { awk '$6 == "tps:" { print $7 }' "$folder/sysbench.log"; }

# count_applied SERVER
count_applied() { site_sql "$1" "SELECT count FROM information_schema.innodb_metrics WHERE name = 'dml_updates'"; }

# measure_applied KEY [SECONDS]: records what the faster replica applies during the load, and what all servers have applied by the end of their backlog.
measure_applied() {
    local began=$EPOCHREALTIME seconds=${2:-$busy_rate_seconds} first slower faster
    first=$(count_applied db2)
    (busy_sysbench db1 --threads=32 --time="$seconds" run)
    slower=$(count_applied db2) faster=$(count_applied db3)
    record "$1.replica_per_second" "$(calculate "($((faster > slower ? faster : slower)) - $first) / $seconds")"
    wait_for_replicas db1
    record "$1.applied_per_second" "$(calculate "($(count_applied db2) - $first) / ($EPOCHREALTIME - $began)")"
}

# measure_crash KEY SERVER: kills the primary, and records the time until another server commits.
measure_crash() {
    local server began=$EPOCHREALTIME end=$((SECONDS + 1800))
    kill_in_site "$2"
    while [ "$SECONDS" -lt "$end" ]; do
        for server in "${site_servers[@]}"; do
            if [ "$server" != "$2" ] && site_sql "$server" "INSERT INTO shop.orders VALUES ()" 2>/dev/null; then
                record "$1.seconds" "$(calculate "$EPOCHREALTIME - $began")"
                note "$1: $(latest "$1.seconds") s"
                return
            fi
        done
        pause 0.05
    done
    fail "$site: no server commits after the crash"
}

# record_commit_delay KEY: without a delay, the replicas keep up on this machine, and the result says nothing about flow control.
record_commit_delay() {
    local look delay
    # The delay has short gaps.
    for ((look = 0; look < 10; look++)); do
        [[ $(site_control servers list --output json || true) =~ \"commit_delay_seconds\":([0-9.]+) ]] || fail "the nodes report no delay"
        delay=${BASH_REMATCH[1]}
        holds "$delay == 0" || break
        pause 0.3
    done
    holds "$delay > 0" || note "$1: the replicas keep up, so this does not measure flow control"
    record "$1.delay_ms" "$(calculate "1000 * $delay")"
}

# measure_busy_crash SERVER SECONDS
measure_busy_crash() {
    local key=$site.busy_failover.$2 mean lowest
    begin_sysbench "$1" "$2"
    read -r mean lowest < <(commits_per_second | sort -n | awk 'NR == 1 { lowest = $1 } { sum += $1 } END { print sum / NR, lowest }')
    record "$key.commits_per_second" "$mean" "$key.lowest_share" "$(calculate "$lowest / $mean")"
    note "$key: $(latest "$key.commits_per_second") commits a second, $(figure "$lowest") in the worst one"
    is_group_site || record_commit_delay "$key"
    measure_crash "$key.crash" "$1"
}

# Records the time of a commit with flow control, divided by that without it just before or after. The replicas keep up with one client.
measure_flow_control_cost() {
    local turn index targets=(never "$busy_target") rates=()
    for ((turn = 0; turn < turns; turn++)); do
        for index in $((turn % 2)) $((1 - turn % 2)); do
            set_target_lag "${targets[index]}"
            (busy_sysbench db1 --threads=1 --time=1 run)
            rates[index]=$(tr -d '(' <"$folder/sysbench.log" | awk '$1 == "transactions:" { print $3 }')
        done
        record_turn "$site.busy_failover.cost" "$(calculate "${rates[0]} / ${rates[1]}")"
    done
    end_turns
}

measure_busy_kingbus() {
    local side=today site=today
    start_busy_site
    measure_applied today.busy_failover
    measure_flow_control_cost
    limit_backlog
    start_site_proxy
    begin_sysbench db1 "$busy_rate_seconds"
    record_commit_delay today.busy_failover.switchover
    measure_pause busy_switchover site_control failover --to db2
    kill_in_site load
    wait_for_health
    wait_for_replicas db2
    measure_busy_crash db2 "${load_seconds[0]}"
    end_site
}

measure_busy_group() {
    start_busy_site
    measure_applied "$site.busy_failover"
    limit_backlog
    measure_busy_crash db1 "${load_seconds[0]}"
    end_site
}

measure_busy_failover() {
    local run site seconds side=today
    say "Failover on a busy site, beside Group Replication"
    prepare_programs kingbus-ctl steady-writer slow-sync.so
    record_setting "busy-failover: load" "$(sysbench --version), oltp_update_non_index"
    for ((run = 1; run <= runs; run++)); do
        measure_busy_kingbus
        for site in "${group_sites[@]}"; do measure_busy_group; done
        for site in today "${group_sites[@]}"; do
            start_busy_site
            measure_crash "$site.busy_failover.idle_crash" db1
            end_site
            for seconds in "${load_seconds[@]:1}"; do
                start_busy_site
                limit_backlog
                measure_busy_crash db1 "$seconds"
                end_site
            done
        done
    done
}

print_busy_failover() {
    local key=busy_failover other seconds
    for other in "group|a group with defaults" "tuned|a tuned group"; do
        heading "Slow disks, --target-lag $busy_target. Other: ${other#*|}"
        other=${other%|*}
        row "writers wait after a crash of an idle primary, s" {,"$other".}$key.idle_crash.seconds
        for seconds in "${load_seconds[@]}"; do
            row "the same after $seconds s of full load" {,"$other".}"$key.$seconds.crash.seconds"
            row "  commits a second in that time" {,"$other".}"$key.$seconds.commits_per_second"
        done
        row "without flow control: a replica applies a second" {,"$other".}$key.replica_per_second
        row "  until all servers have applied them" {,"$other".}$key.applied_per_second
    done
    heading "Slow disks, --target-lag $busy_target"
    for seconds in "${load_seconds[@]}"; do row "delay of an ACK after $seconds s, ms; 0 if the replicas kept up" "$key.$seconds.delay_ms"; done
    row "longest pause of a switchover under that load, s" pause.busy_switchover.seconds
    row "  delay of an ACK before it, ms" $key.switchover.delay_ms
}

busy_failover_aims() {
    local key=today.busy_failover seconds
    for seconds in "${load_seconds[@]}"; do
        aim "pause after a crash, after $seconds s of full load, s" "$(value "$key.$seconds.crash.seconds")" at_most 3
        aim "  the same, divided by Group Replication's best" "$(ratio_to_groups "busy_failover.$seconds.crash.seconds" | tail -n 1)" at_most 0.1
        aim "  commits with flow control, divided by what a replica applies without it" \
            "$(ratio "$key.$seconds.commits_per_second" $key.replica_per_second)" at_least 0.9
        aim "  commits of the worst second, divided by the mean" "$(value "$key.$seconds.lowest_share")" at_least 0.333
    done
    aim "pause of a switchover under full load, s" "$(value today.pause.busy_switchover.seconds)" at_most 1.5
    aim "slow disks: transactions that all servers have applied, divided by Group Replication's best" \
        "$(ratio_to_groups busy_failover.applied_per_second | head -n 1)" at_least 1.1
    aim "time of a commit while the replicas keep up, with flow control divided by without" "$(value $key.cost)" at_most 1.02
}
