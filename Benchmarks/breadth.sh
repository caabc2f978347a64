# Times each command with a small input and with one ten times as large, beside a baseline; sourced by scripts/bench.
#
# A work is a command on one kind of input. The files in breadth/ have the works of each group, and check their results.
# shellcheck shell=bash

declare -A work_groups=() work_baselines=() size_factors=([small]=1 [large]=10)
watched='' # the ids of the processes that serve a work

# scaled NUMBER: prints its share by --percent, at least 1.
scaled() { echo $((($1 * percent + 99) / 100)); }

# sized NUMBER: the same for the number of a small work, at $size.
sized() { echo $(($(scaled "$1") * size_factors[$size])); }

# start_breadth_server [SERVER]: the default is db1. It does not sync, because the works would mostly wait for the disk.
start_breadth_server() {
    local server=${1:-db1}
    reserve_site_ports
    start_site_server "$server" --sync-binlog=0 --innodb-flush-log-at-trx-commit=0 --innodb-flush-method=nosync --binlog-row-metadata=FULL \
        --cte-max-recursion-depth=1000000
    wait_for_process "$server_pid" 120 "$server to answer" site_sql "$server" "DO 1"
}

# url_of SERVER
url_of() { echo "mysql://root@127.0.0.1:$(port_of "$1")?ssl-mode=disabled"; }

# client_of SERVER: prints the command of a client, for a shell.
client_of() { printf '%q --host=127.0.0.1 --port=%d --user=root --ssl-mode=DISABLED --skip-column-names' "$home/bin/mysql" "$(port_of "$1")"; }

# work_key WORK SIZE
work_key() { echo "breadth.${1// /_}.$2"; }

# time_work WORK BASELINE COMMAND…: records the command at $size. A baseline is a work whose own BASELINE is empty. The output is in $folder/output.
time_work() {
    local key figures seconds processor memory
    key=$(work_key "$1" "$size") work=$1
    [ -z "$2" ] || work_groups[$1]=$group work_baselines[$1]=$2
    rm -f "$folder/output"
    # shellcheck disable=SC2086 # a list
    [ -z "$watched" ] || begin_usage work $watched
    figures=$(MYSQL_PWD='' "$folder/measured" "$folder/output" "${@:3}" 2>"$folder/work.log" </dev/null) || fail "$1, $size, has failed"
    if [ -n "$watched" ]; then
        end_usage work 1000
        record "$key.server_seconds" "$processor_ms"
    fi
    read -r seconds processor memory <<<"$figures"
    record "$key.seconds" "$seconds" "$key.processor_seconds" "$processor" "$key.memory_mib" "$memory"
}

# expect FOUND WANTED: checks the result of the last work. An empty or zero result would prove nothing.
expect() { [[ $1 == "$2" && ${2:-0} != 0 ]] || fail "$work, $size: the result is $1 instead of $2"; }

# count_lines PATTERN: in the output of the last work.
count_lines() { LC_ALL=C grep --text --count --extended-regexp -- "$1" "$folder/output" || true; }

measure_breadth() {
    local group size work began
    prepare_programs binlog-inspect measured
    prepare_programs flashback
    for group in "${breadth_groups[@]}"; do
        began=$SECONDS
        "measure_${group}_works"
        note "$((SECONDS - began)) s"
    done
}

# Prints a line for each work, with fields between bars: group, work, baseline, and the medians of the work and then of its baseline. Those are the
# small and the large seconds, the large processor seconds of the command and of the server, and the small and the large memory.
work_medians() {
    local work name figure
    for work in "${!work_groups[@]}"; do
        printf '%s|%s|%s' "${work_groups[$work]}" "$work" "${work_baselines[$work]}"
        for name in "$work" "${work_baselines[$work]}"; do
            for figure in {small,large}.seconds large.{processor,server}_seconds {small,large}.memory_mib; do
                printf '|%s' "$(value "$(work_key "$name" "$figure")")"
            done
        done
        echo
    done
}

# work_report AWK_PROGRAM: runs it for each work, with names for the ratios.
work_report() {
    [ ! -e "$folder/works" ] || awk -F '|' 'function divide(a, b) { return b > 0 ? a / b : 0 }
        { group = $1; work = $2; baseline = $3; seconds = $5; baseline_seconds = $11; small = divide($4, $10); large = divide($5, $11)
          processor = divide($6, $12); server = divide($7, $13); time_growth = divide($5, $4); memory_growth = divide($9, $8) }'"$1" "$folder/works"
}

print_breadth() {
    local group columns='%-62s %7s %7s %7s %7s %7s %7s %7s  %s\n'
    work_medians >"$folder/works"
    for group in "${breadth_groups[@]}"; do
        # shellcheck disable=SC2059 # the format is shared
        printf "\n$columns" "Breadth: $group, worst first" seconds small large CPU server time memory baseline
        work_report 'function show(x) { return x ? sprintf(x < 10 ? "%.2f" : "%.0f", x) : "" }
            group == "'"$group"'" { printf "%f|'"$columns"'", (server > large ? server : large), work, sprintf("%.3f", seconds), show(small),
                show(large), show(processor), show(server), show(time_growth), show(memory_growth), baseline }' | sort -rn | cut -d '|' -f 2
    done
    echo "
seconds: of the large work. small, large: its time divided by that of the baseline; below 1 it is faster. CPU, server: the same for the
processor time of the large work's command, and of the servers, nodes or proxy that serve it. time, memory: large divided by small."
}

# highest_of_works EXPRESSION CONDITION: prints the highest value among these works; nothing if there is none.
highest_of_works() { work_report "$2 { printf \"%.4f\\n\", $1 }" | sort -n | tail -n 1; }

# speed_aim TITLE CONDITION LIMIT: for the slowest of these works, among those for which mysqlbinlog takes over a second.
speed_aim() {
    local slowest
    slowest=$(highest_of_works large "group == \"tools\" && baseline ~ /^mysqlbinlog/ && baseline_seconds > 1 && ($2)")
    aim "$1" "${slowest:+$(calculate "1 / $slowest")}" at_least "$3"
}

breadth_aims() {
    local release
    speed_aim "time of mysqlbinlog -vv, if over a second, divided by that of the slowest tool: applications" 'baseline ~ /wordpress|django/' 10
    speed_aim "  compressed transactions and DDL" 'baseline ~ /compressed|ddl/' 1
    speed_aim "  all other binlogs" 'baseline !~ /wordpress|django|compressed|ddl/' 5
    aim "time of --where with a list, divided by that with a list of integers" "$(highest_of_works large 'baseline ~ /integers/')" at_most 3
    for release in "${repair_releases[@]}"; do
        aim "processor time of MySQL $release for the worst --repair of an UPDATE, divided by the accident's" \
            "$(highest_of_works server "work ~ /^--repair: UPDATE.*, $release\$/")" at_most 8
    done
    aim "highest time for ten times the input, divided by that for the small one" "$(highest_of_works time_growth 1)" at_most 12
    aim "the same for memory" "$(highest_of_works memory_growth 1)" at_most 1.5
}
