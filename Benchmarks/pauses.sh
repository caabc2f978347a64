# Measures how long a client of kingbus-ctl proxy waits at each change of the leader or the primary; sourced by scripts/bench.
# shellcheck shell=bash

# The client's commits before a change, and after it. A change may also cause a pause after its command has ended.
commits_before_change=50
commits_after_change=400
# Small events, because the time of a scan depends on their number.
pause_server_options=(--binlog-row-event-max-size=256)

# Network outages of one second at the primary. The time between two is longer than that in which a link counts as flapping.
outage_count=20
seconds_between_outages=6

# KEY|TITLE|AIM in seconds
pause_changes=(
    "primary_killed|kill -9 of the primary|1.0" "switchover|switchover|0.5" "primary_silent|the primary's machine goes silent|1.8"
    "leader_silent|the primary's machine goes silent, with the leader on it|2.8"
    "leader_transfer|leader transfer|0.15" "leader_killed|kill -9 of the leader|1.2"
)

# Binlog files

# current_binlog_bytes SERVER
current_binlog_bytes() { site_sql "$1" "SHOW BINARY LOGS" | awk 'END { print $2 }'; }

# fill_binlogs PRIMARY SERVER…: makes sure that the current binlog file of each of these servers has $binlog_mb MB.
fill_binlogs() {
    local server is_full=yes wanted=$((binlog_mb * 1000000))
    for server in "$@"; do [ "$(current_binlog_bytes "$server")" -ge "$wanted" ] || is_full=; done
    [ -z "$is_full" ] || return 0
    # Otherwise a file that is full already would reach its limit of 1 GiB, and the next one would be short.
    for server in "$@"; do site_sql "$server" "FLUSH BINARY LOGS"; done
    while [ "$(current_binlog_bytes "$1")" -lt "$wanted" ]; do
        site_sql "$1" "CALL shop.add_ballast($((binlog_mb < 10 ? binlog_mb : 10)))"
    done
    wait_for_replicas "$1"
    for server in "$@"; do
        [ "$(current_binlog_bytes "$server")" -ge "$wanted" ] || fail "the current binlog file of $server has less than $binlog_mb MB"
    done
    sync --file-system "$folder"
}

# The ballast is only in the binlog, so that the tables stay small. A transaction has about 1 MB.
create_pause_tables() {
    site_sql db1 "CREATE TABLE shop.orders (id BIGINT PRIMARY KEY) // CREATE TABLE shop.ballast (text BINARY(240)) ENGINE = BLACKHOLE //
        CREATE PROCEDURE shop.add_ballast(transactions INT) WHILE transactions > 0 DO
            INSERT INTO shop.ballast WITH RECURSIVE side (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM side WHERE n < 60)
                SELECT REPEAT('b', 240) FROM side, side AS other;
            SET transactions = transactions - 1;
        END WHILE //"
}

# One change

# These functions read the output of steady-writer in the file commits. With several clients, the last argument is the suffix of a client's file.
count_commits() { wc -l <"$folder/commits${1:-}"; }
has_commits() { [ "$(count_commits "${2:-}")" -ge "$1" ]; }
longest_pause() { awk 'NR > 1 && $2 - last > longest { longest = $2 - last } { last = $2 } END { printf "%.4f", longest }' "$folder/commits${1:-}"; }

# missing_commits SERVER [SUFFIX]: prints the ids of the reported commits that it lacks.
missing_commits() { comm -23 <(cut -d ' ' -f 1 "$folder/commits${2:-}" | sort) <(site_sql "$1" "SELECT id FROM shop.orders" | sort); }

# measure_pause KEY COMMAND…: records the longest time between two commits while the command makes a change.
measure_pause() {
    local client lost key=$side.pause.$1.seconds
    : >"$folder/commits"
    "$folder/steady-writer" "$(port_of proxy)" bench >>"$folder/commits" 2>"$folder/writer.log" &
    client=$!
    wait_for_process "$client" 120 "commits before the change" has_commits "$commits_before_change"
    "${@:2}" >/dev/null
    wait_for_process "$client" 300 "commits after the change" has_commits $(($(count_commits) + commits_after_change))
    end_process TERM "$client"
    record "$key" "$(longest_pause)"
    lost=$(missing_commits proxy | wc -l)
    [ "$lost" -eq 0 ] || fail "$key: $lost reported commits are not at the primary"
    note "$key: $(latest "$key")"
}

# prepare_change PRIMARY SERVER…: waits until the site is healthy, with this primary, and with full binlog files at all these servers.
prepare_change() {
    wait_for_health
    [ "$(site_primary)" = "$1" ] || fail "the primary is $(site_primary), and should be $1"
    fill_binlogs "$@"
    wait_for_health
}

# cause_outages SERVER
cause_outages() {
    local outage
    for ((outage = 0; outage < outage_count; outage++)); do
        begin_silence "$1"
        pause 1
        end_silence
        # The fraction lets the outages begin at different moments between two polls.
        pause "$seconds_between_outages.$((outage % 10))"
    done
}

# measure_outages SERVER: counts the failovers that short outages of the primary's network cause.
measure_outages() {
    local before
    before=$(primary_epoch)
    measure_pause outages cause_outages "$1"
    record "$side.pause.outages.failovers" $(($(primary_epoch) - before))
}

# The order lets each change go to a server that has not restarted, because a start begins a new binlog file.
measure_changes() {
    local site=pauses next=n1
    start_site_servers "${pause_server_options[@]}"
    create_pause_tables
    adopt_site
    site_control failover settings --max-per-hour 60 >/dev/null
    start_site_proxy

    prepare_change db1 db2 db3
    [ "$(site_leader)" != n1 ] || next=n2
    measure_pause leader_transfer site_control leader transfer $next

    prepare_change db1 db2 db3
    next=$(site_leader)
    measure_pause leader_killed kill_in_site "$next"
    start_site_node "$next"

    prepare_change db1 db2 db3
    measure_pause switchover site_control failover --to db2

    prepare_change db2 db1 db3
    measure_pause primary_killed kill_in_site db2

    if can_silence; then
        start_site_server db2 "${pause_server_options[@]}"
        prepare_change db1 db3
        measure_pause primary_silent begin_silence db1
        kill_in_site db1
        end_silence

        start_site_server db1 "${pause_server_options[@]}"
        prepare_change db3 db1
        next=$(site_leader)
        measure_pause leader_silent silence_with_node db3 "$next"
        kill_in_site db3
        kill_in_site "$next"
        end_silence

        start_site_server db3 "${pause_server_options[@]}"
        start_site_node "$next"
        wait_for_health
        measure_outages "$(site_primary)"
    fi
    end_site
}

measure_pauses() {
    local run
    say "Pauses of a client, with current binlog files of $binlog_mb MB"
    prepare_programs kingbus-ctl steady-writer
    record_setting "pauses: current binlog files" "$binlog_mb MB"
    can_silence || note "The silent machine is left out: it needs root and iptables."
    for ((run = 1; run <= pause_runs; run++)); do take_turns "$run" measure_changes; done
}

print_pauses() {
    local change key title
    heading "Longest pause of a client, s; medians of $pause_runs runs"
    for change in "${pause_changes[@]}"; do
        IFS='|' read -r key title _ <<<"$change"
        row "$title" "pause.$key.seconds"
    done
    row "$outage_count network outages of one second" pause.outages.seconds
}

pause_aims() {
    local change key title limit
    for change in "${pause_changes[@]}"; do
        IFS='|' read -r key title limit <<<"$change"
        aim "pause with binlog files of $binlog_mb MB, s: $title" "$(value "today.pause.$key.seconds")" at_most "$limit"
    done
    aim "failovers in $outage_count network outages of one second" "$(highest today.pause.outages.failovers)" at_most 0
}
