# Measures what the comparison of rows costs, beside pt-table-checksum; sourced by scripts/bench.
#
# The replicas of both tools run on the same machine as the primary, so sysbench also pays for their work.
# shellcheck shell=bash

rows_default_share=5
rows_busy_seconds=20
rows_turn_seconds=3
rows_clients=8
# The number of whole passes of each tool, and of failovers with and without a pass, in each run.
rows_repeats=3
rows_few_tables=100

# The comparison

# rows_request METHOD PATH [JSON]: sends a request to n1. The start of kingbus-ctl would take processor time from the measurement.
rows_request() {
    curl --silent --show-error --fail --noproxy '*' --request "$1" ${3:+--header 'Content-Type: application/json' --data "$3"} \
        "http://127.0.0.1:$(port_of n1.admin)/v1/$2"
}

# set_share PERCENT: 0 turns the comparison off.
set_share() { rows_request PUT rows "{\"share\":$1}" >/dev/null; }

is_pass_reading() { [[ $(rows_request GET rows) =~ \"pass\":\{[^}]*\"rows\":[1-9] ]]; }

# begin_pass: returns while a new pass runs at the default share.
begin_pass() {
    set_share "$rows_default_share"
    rows_request POST rows/pass >/dev/null
    wait_for 60 "a pass to read rows" is_pass_reading
}

check_pass() { is_pass_reading || fail "the pass has ended before the measurement; raise --table-rows"; }

run_pass() { site_control verify --rows --now >"$folder/verify.log" || fail "the comparison does not prove the servers equal"; }

# pt-table-checksum

# checksum_tables: replaces the shell. Without --no-version-check, the tool contacts its makers. It cannot find replicas that read from the nodes.
checksum_tables() {
    exec pt-table-checksum --no-version-check --recursion-method=none --no-check-binlog-format --databases=shop \
        "h=127.0.0.1,P=$(port_of db1),u=root" >"$folder/checksum.log" 2>&1
}

is_checksum_reading() { [ "$(site_sql db1 "SELECT COUNT(*) FROM performance_schema.processlist WHERE info LIKE 'REPLACE INTO %checksums%'")" != 0 ]; }

# repeat_checksums: until it gets SIGTERM.
repeat_checksums() {
    trap 'end_process KILL $!; exit' TERM
    while true; do
        checksum_tables &
        wait $! || true
    done
}

# Measurements

# rows_sysbench OPTION… COMMAND
rows_sysbench() {
    sysbench oltp_read_write --mysql-host=127.0.0.1 --mysql-port="$(port_of db1)" --mysql-user=bench --mysql-db=shop --tables=4 \
        --table-size=$((table_rows / 4)) --create-secondary=off "$@" >"$folder/sysbench.log" 2>&1
}

# statement_times: prints SERVER.THREAD, the server's clock and the time of the thread's statements, both in seconds, for each connection.
statement_times() {
    local server
    for server in "${site_servers[@]}"; do
        site_sql "$server" "SELECT CONCAT('$server.', thread_id), UNIX_TIMESTAMP(NOW(6)), SUM(sum_timer_wait) / 1e12
            FROM performance_schema.events_statements_summary_by_thread_by_event_name JOIN performance_schema.threads USING (thread_id)
            WHERE processlist_user = 'root' AND processlist_command NOT LIKE 'Binlog Dump%' AND processlist_id <> CONNECTION_ID()
            AND name = 'thread/sql/one_connection' GROUP BY thread_id"
    done
}

# measure_busy_share: records the share of the busiest connection at each server.
measure_busy_share() {
    local server
    begin_pass
    statement_times >"$folder/times.before"
    pause "$rows_busy_seconds"
    statement_times >"$folder/times.after"
    check_pass
    for server in "${site_servers[@]}"; do
        record "today.rows.busy.$server.percent" "$(awk -v server="$server." 'index($1, server) != 1 { next }
            NR == FNR { begun = $2; before[$1] = $3; next }
            { share = 100 * ($3 - before[$1]) / ($2 - begun); if (share > most) most = share }
            END { printf "%.4f", most }' "$folder/times.before" "$folder/times.after")"
    done
}

# measure_row_speed: a whole pass of each tool, and the processor time that it takes the primary.
measure_row_speed() {
    local turn tool
    set_share 100
    for ((turn = 0; turn < rows_repeats; turn++)); do
        for tool in today checksum; do
            begin_usage "$tool.rows" "${site_pids[$site.db1]}"
            if [ $tool = today ]; then run_pass; else (checksum_tables) || fail "pt-table-checksum has failed"; fi
            end_usage "$tool.rows" 1
            record_turn "$tool.rows.processor.per_second" "$(calculate "$table_rows * 1000 / $processor_ms")"
            wait_for_replicas db1
        done
    done
    end_turns
}

# measure_rows_turn none|today|checksum: adds sysbench's rate beside this tool to rows_rates.
measure_rows_turn() {
    case $1 in
        today) begin_pass ;;
        checksum)
            repeat_checksums &
            site_pids[$site.checksum]=$!
            wait_for 60 "pt-table-checksum to read rows" is_checksum_reading
            ;;
    esac
    rows_sysbench --threads="$rows_clients" --time="$rows_turn_seconds" run
    case $1 in
        today) check_pass && set_share 0 ;;
        checksum)
            end_process TERM "${site_pids[$site.checksum]}"
            unset "site_pids[$site.checksum]"
            ;;
    esac
    rows_rates[$1]=$(calculate "${rows_rates[$1]:-0} + $(tr -d '(' <"$folder/sysbench.log" | awk '$1 == "transactions:" { print $3 }')")
    wait_for_replicas db1
}

# measure_sysbench_loss: records means, because a median would hide the turns in which a tool does the most harm.
measure_sysbench_loss() {
    local turn index tool tools=(none today checksum)
    local -A rows_rates=()
    set_share 0
    for ((turn = 0; turn < turns; turn++)); do
        for index in "${!tools[@]}"; do measure_rows_turn "${tools[(index + turn) % ${#tools[@]}]}"; done
    done
    for tool in "${tools[@]}"; do record "$tool.rows.sysbench.per_second" "$(calculate "${rows_rates[$tool]} / $turns")"; done
    for tool in today checksum; do
        record "$tool.rows.loss.percent" "$(calculate "(loss = 100 - 100 * ${rows_rates[$tool]} / ${rows_rates[none]}) < 0 ? 0 : loss")"
    done
}

# measure_row_failovers: kills the primary, in turn with and without a pass.
measure_row_failovers() {
    local turn kind primary
    for ((turn = 0; turn < rows_repeats; turn++)); do
        for kind in with_pass without_pass; do
            wait_for_health
            primary=$(site_primary)
            wait_for_replicas "$primary"
            if [ $kind = with_pass ]; then begin_pass; else set_share 0; fi
            measure_pause $kind kill_in_site "$primary"
            start_site_server "$primary" "${rows_server_options[@]}"
        done
    done
}

measure_rows_site() {
    local site=rows side=today rows_server_options=(--innodb-buffer-pool-size=512M)
    start_kingbus_site "${rows_server_options[@]}"
    set_share 0
    site_control failover settings --max-per-hour 60 >/dev/null
    site_sql db1 "CREATE TABLE shop.orders (id BIGINT PRIMARY KEY)"
    rows_sysbench prepare
    wait_for_replicas db1
    measure_row_speed
    measure_busy_share
    measure_sysbench_loss
    start_site_proxy
    measure_row_failovers
    end_site
}

# create_tables SERVER COUNT: each has one row. They are not in the binlog, so the nodes know them only from the comparison.
create_tables() {
    local number
    {
        echo "SET sql_log_bin = 0 // CREATE DATABASE many // USE many //"
        for ((number = 0; number < $2; number++)); do
            echo "CREATE TABLE t$number (id INT PRIMARY KEY, n INT) TABLESPACE innodb_system // INSERT INTO t$number VALUES (1, 1) //"
        done
    } | sql_at "$(port_of "$1")"
}

log_bytes() { stat --format=%s "$folder/$site-$1"/segments/* | awk '{ bytes += $1 } END { print bytes }'; }

# measure_tables few|many COUNT: the leader's largest memory since its start, and what one pass adds to the log.
measure_tables() {
    local site=tables side=today site_servers=(db1 db2) other leader before
    start_site_servers --innodb-flush-method=nosync
    create_tables db2 "$2" &
    other=$!
    create_tables db1 "$2"
    wait "$other"
    adopt_site
    # The pass after the registration must not count.
    set_share 0
    set_share 100
    leader=$(site_leader)
    before=$(log_bytes "$leader")
    run_pass
    [ "$(site_leader)" = "$leader" ] || fail "the leader has changed during a pass"
    record "today.rows.$1.log_bytes" $(($(log_bytes "$leader") - before)) \
        "today.rows.$1.memory_mib" "$(node_pid=${site_pids[$site.$leader]} node_memory)"
    end_site
}

measure_rows() {
    local run
    say "The comparison of rows, beside pt-table-checksum"
    prepare_programs kingbus-ctl steady-writer
    record_setting "rows: other tool" "$(pt-table-checksum --version), default settings"
    record_setting "rows: load" "$(sysbench --version), oltp_read_write, $rows_clients clients, $table_rows rows"
    for ((run = 1; run <= runs; run++)); do
        measure_rows_site
        measure_tables few "$rows_few_tables"
        measure_tables many "$tables"
    done
}

print_rows() {
    local server
    heading "Comparing rows. Other: pt-table-checksum"
    row "rows for each processor second of the primary" rows.processor.per_second checksum.rows.processor.per_second
    plain_row "sysbench's transactions a second, alone" none.rows.sysbench.per_second
    row "  beside the tool" rows.sysbench.per_second checksum.rows.sysbench.per_second
    row "  loss, percent" rows.loss.percent checksum.rows.loss.percent
    for server in "${site_servers[@]}"; do row "time in statements of the busiest connection to $server, percent" "rows.busy.$server.percent"; done
    heading "During a pass. Other: without one"
    row "longest pause of a client at kill -9 of the primary, s" pause.with_pass.seconds today.pause.without_pass.seconds
    heading "A pass over $tables tables. Other: over $rows_few_tables"
    row "largest memory of the leader, MiB" rows.many.memory_mib today.rows.few.memory_mib
    row "growth of the log, bytes" rows.many.log_bytes today.rows.few.log_bytes
}

row_aims() {
    aim "percent of the time for which a connection of the row comparison is busy" "$(highest today.rows.busy.db{1,2,3}.percent)" at_most "$rows_default_share"
    aim "sysbench's loss beside the row comparison, divided by that beside pt-table-checksum" "$(ratio {today,checksum}.rows.loss.percent)" at_most 0.33
    aim "compared rows for each processor second, divided by pt-table-checksum's" "$(ratio {today,checksum}.rows.processor.per_second)" at_least 0.6
    aim "pause of a failover during a pass, divided by that without one" "$(ratio today.pause.{with,without}_pass.seconds)" at_most 1.1
    aim "memory of the leader with $tables tables, divided by that with $rows_few_tables" "$(ratio today.rows.{many,few}.memory_mib)" at_most 1.1
    aim "the same for what a pass adds to the log" "$(ratio today.rows.{many,few}.log_bytes)" at_most 1.1
}
