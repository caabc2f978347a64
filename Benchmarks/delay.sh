# Measures how long after its commit a row is on a replica; sourced by scripts/bench.
# shellcheck shell=bash

commits=300 # in each run, idle and under load
delay_rows=()

# start_chain: starts the replica, and the MySQL server that stands between it and the primary in one of the three chains.
start_chain() {
    replica_port=$(free_port 14406)
    start_server replica "$replica_port" 2 --sync-binlog=0 --innodb-flush-log-at-trx-commit=0
    replica_pid=$server_pid
    intermediate_port=$(free_port 14506)
    # With MySQL's defaults it makes transactions durable, as the nodes do.
    start_server intermediate "$intermediate_port" 3 --log-replica-updates
    intermediate_pid=$server_pid
    local port
    for port in "$replica_port" "$intermediate_port"; do
        wait_for_process "$replica_pid" 60 "a server to answer" sql_at "$port" --execute="SELECT 1"
        (echo "SET sql_log_bin = 0 //" && cat Benchmarks/workloads.sql) | sql_at "$port"
    done
}

# follow PORT SOURCE_PORT: empties a server and makes it a replica.
follow() {
    sql_at "$1" --execute="STOP REPLICA // RESET REPLICA ALL // RESET BINARY LOGS AND GTIDS // SET sql_log_bin = 0 // TRUNCATE bench.delay // TRUNCATE bench.large //
        CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = $2, SOURCE_USER = 'bench', SOURCE_AUTO_POSITION = 1,
        GET_SOURCE_PUBLIC_KEY = 1, SOURCE_CONNECT_RETRY = 1 // START REPLICA //" 2>>"$folder/replica.log"
}

# measure_delay CHAIN: measures from the primary's commit to the row on the replica; appends to delays and questions.
measure_delay() {
    local p50 p99 each
    # The first rows also wait until the chain is connected.
    read -r p50 p99 each < <("$folder/commit-delay" "$primary_port" "$replica_port" bench 20 "$next_row")
    next_row=$((next_row + 20))
    read -r p50 p99 each < <("$folder/commit-delay" "$primary_port" "$replica_port" bench "$commits" "$next_row")
    next_row=$((next_row + commits))
    delays["$1 idle_p50"]+=" $p50" delays["$1 idle_p99"]+=" $p99" questions+=("$each")
    begin_load "CALL write_steadily() //"
    read -r p50 p99 each < <("$folder/commit-delay" "$primary_port" "$replica_port" bench "$commits" "$next_row")
    next_row=$((next_row + commits))
    delays["$1 load_p50"]+=" $p50" delays["$1 load_p99"]+=" $p99"
    end_load
    note "$1: idle$(last_of "$1 idle_p50") ms (p99$(last_of "$1 idle_p99")), under load$(last_of "$1 load_p50") ms (p99$(last_of "$1 load_p99"))"
}
last_of() { printf ' %s' "${delays[$1]##* }"; }

measure_delays() {
    local run way what
    declare -gA delays=()
    questions=()
    for ((run = 1; run <= runs; run++)); do
        reset_primary
        follow "$replica_port" "$primary_port"
        measure_delay direct

        reset_primary
        start_members
        wait_for_members
        follow "$replica_port" "${member_mysql[(leader + 1) % 3]}"
        measure_delay kingbus
        sql_at "$replica_port" --execute="STOP REPLICA" 2>/dev/null
        end_members

        reset_primary
        follow "$intermediate_port" "$primary_port"
        follow "$replica_port" "$intermediate_port"
        measure_delay intermediate
        sql_at "$intermediate_port" --execute="STOP REPLICA" 2>/dev/null
    done
    local ratio verdict
    for what in idle_p50 idle_p99 load_p50 load_p99; do
        for way in direct kingbus intermediate; do
            # shellcheck disable=SC2086 # a list
            delays["$way $what"]=$(median ${delays["$way $what"]})
        done
        ratio=$(calculate "${delays["intermediate $what"]} / ${delays["kingbus $what"]}")
        verdict=
        [[ "$what" != *p50 ]] || verdict=$(awk "BEGIN { print \"2     \" ($ratio >= 2 ? \"met\" : \"missed\") }")
        delay_rows+=("$(printf '%-22s %10.2f %14.2f %14.2f %8.2f   %s' "${what/_/, }" "${delays["direct $what"]}" "${delays["kingbus $what"]}" "${delays["intermediate $what"]}" "$ratio" "$verdict")")
    done
    local ways=()
    for way in direct kingbus intermediate; do
        ways+=("\"$way\":{\"idle_p50\":${delays["$way idle_p50"]},\"idle_p99\":${delays["$way idle_p99"]},\"load_p50\":${delays["$way load_p50"]},\"load_p99\":${delays["$way load_p99"]}}")
    done
    question=$(median "${questions[@]}")
    objects+=("\"delay_milliseconds\":{$(IFS=, && echo "${ways[*]}"),\"question\":$question}")
}

print_delays() {
    printf '\n%-22s %10s %14s %14s %8s   %s\n' "Delay, in ms" direct "three nodes" intermediate ratio aim
    printf '%s\n' "${delay_rows[@]}"
    echo "
From the primary's OK for a commit until the replica shows the row, with a commit every 20 ms; medians of $runs runs of $commits commits each.
The replica is asked every 0.1 ms, and one question takes $question ms. It reads from a node that is not the leader. The intermediate server has
log_replica_updates and MySQL's default durability; the primary and the replica do not sync. Under load: another client also commits 80 KB
every 10 ms.
Ratio: the intermediate server's delay divided by the nodes'."
}
