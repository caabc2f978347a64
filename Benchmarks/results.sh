# Collects the measurements of scripts/bench, and prints them as tables and as JSON; sourced after measuring.sh.
#
# A key begins with what was measured: "today" and "beside" are the two kingbus-nodes, and other words name MySQL or a plain program.
# shellcheck shell=bash

declare -A samples=() turn_samples=() settings=()
setting_names=() aim_rows=() aim_objects=()
worse_rows=0

# record KEY VALUE [KEY VALUE]…: adds the values of one run.
record() {
    while [ $# -gt 0 ]; do
        [[ $2 =~ ^[0-9]+(\.[0-9]+)?$ ]] || fail "the measurement $1 is not a number: $2"
        samples[$1]+=" $2"
        shift 2
    done
}

# record_turn KEY VALUE [KEY VALUE]…, end_turns: for a run that has several turns. Its value is their median.
record_turn() {
    while [ $# -gt 0 ]; do
        turn_samples[$1]+=" $2"
        shift 2
    done
}
end_turns() {
    local key
    # shellcheck disable=SC2086 # a list
    for key in "${!turn_samples[@]}"; do record "$key" "$(median ${turn_samples[$key]})"; done
    turn_samples=()
}

# record_setting NAME TEXT
record_setting() {
    [ -n "${settings[$1]:-}" ] || setting_names+=("$1")
    settings[$1]=$2
}

# value KEY: prints the median; nothing if the key was not measured.
# shellcheck disable=SC2086 # a list
value() { [ -z "${samples[$1]:-}" ] || median ${samples[$1]}; }

# latest KEY: prints the value of the last run.
latest() { figure "${samples[$1]##* }"; }

# highest KEY…: prints the highest value of all runs; nothing if no key was measured.
highest() {
    local key
    for key in "$@"; do tr ' ' '\n' <<<"${samples[$key]:-}"; done | sort -n | tail -n 1
}

# ratio KEY KEY: prints the first median divided by the second; nothing if one was not measured.
ratio() { [ -z "${samples[$1]:-}" ] || [ -z "${samples[$2]:-}" ] || awk "BEGIN { by = $(value "$2"); if (by > 0) printf \"%.4f\", $(value "$1") / by }"; }

# figure NUMBER: prints it with three significant digits or more; nothing for no number.
figure() { [ -z "$1" ] || awk "BEGIN { printf ($1 >= 100 || \"$1\" !~ /[.]/ ? \"%.0f\" : $1 >= 10 ? \"%.1f\" : $1 >= 1 ? \"%.2f\" : \"%.3f\"), $1 }"; }

holds() { awk "BEGIN { exit !($1) }"; }
verdict() { if holds "$1"; then echo met; else echo missed; fi; }

# Tables

print_columns() { printf '%-62s %8s %8s %7s %8s %7s  %s\n' "$@" | sed 's/ *$//'; }

# heading TITLE
heading() {
    echo
    print_columns "$1" other node ratio "${beside:+beside}" "${beside:+ratio}" ''
}

# row TITLE KEY [OTHER_KEY [AIM]]: prints today.KEY, beside.KEY and the value that they are compared with. The aim is the lowest ratio to that value.
# More is better for a key that ends in per_second, and less for all others.
row() {
    local own=today.$2 old=beside.$2 other=${3:-none} to_other to_old remark='' better worse
    if [[ $2 == *per_second ]]; then
        to_other=$(ratio "$own" "$other") to_old=$(ratio "$own" "$old") worse=$own better=$old
    else
        to_other=$(ratio "$other" "$own") to_old=$(ratio "$old" "$own") worse=$old better=$own
    fi
    [ -z "${4:-}" ] || remark="aim $4: $(verdict "$to_other >= $4")"
    if [ -n "$to_old" ] && has_enough_runs "$own" && holds "$to_old < 0.9" && all_below "$worse" "$better"; then
        remark+="${remark:+; }WORSE"
        worse_rows=$((worse_rows + 1))
    fi
    print_columns "$1" "$(figure "$(value "$other")")" "$(figure "$(value "$own")")" "$(figure "$to_other")" \
        "$(figure "$(value "$old")")" "$(figure "$to_old")" "$remark"
}

# has_enough_runs KEY: with fewer than three runs, chance alone would mark many rows as worse.
has_enough_runs() { [ "$(wc -w <<<"${samples[$1]}")" -ge 3 ]; }

# all_below KEY KEY: whether each value of the first key is lower than each of the second.
all_below() {
    local sample limit
    limit=$(highest "$1")
    for sample in ${samples[$2]}; do holds "$sample > $limit" || return 1; done
}

# pace_row KEY OTHER_KEY: a row for commits that should have the same pace on all sides, with a warning if they did not.
pace_row() {
    local other difference
    row "  commits a second" "$@"
    for other in "$2" "beside.$1"; do
        difference=$(ratio "today.$1" "$other")
        [ -n "$difference" ] || continue
        holds "$difference > 0.9 && $difference < 1.1" || echo "  The pace of ${other%%.*} differs, so this is not the same work. Is the machine busy?"
    done
}

# plain_row TITLE KEY: prints a value that no node has a part in.
plain_row() { print_columns "$1" "$(figure "$(value "$2")")" '' '' '' '' ''; }

print_legend() {
    echo "
Medians of $runs runs. All programs share one disk and $(nproc) processors. The first ratio compares the node with \"other\"; above 1 the
node is better."
    [ -z "$beside" ] || echo "The second ratio compares it with the node beside. WORSE: this ratio is below 0.9, and each of at least
three runs was worse than all runs of the node beside."
}

print_settings() {
    local name
    printf '\nAs the running programs report\n'
    for name in "${setting_names[@]}"; do printf '  %-36s %s\n' "$name" "${settings[$name]}"; done
}

# Aims

# aim TITLE VALUE at_least|at_most LIMIT: adds a line to the table of aims. The value is empty if it was not measured.
aim() {
    local result='not measured' comparison='>='
    [ "$3" = at_least ] || comparison='<='
    [ -z "$2" ] || result=$(verdict "$2 $comparison $4")
    aim_rows+=("$(printf '%-92s %7s   %-14s %s' "$1" "$(figure "$2")" "${3/_/ } $4" "$result")")
    aim_objects+=("{\"work\":\"$1\",\"value\":${2:-null},\"$3\":$4,\"result\":\"$result\"}")
}

print_aims() {
    printf '\n%-92s %7s   %s\n' Aims value aim
    printf '%s\n' "${aim_rows[@]}"
}

# JSON

# json_members: prints the settings, the aims and the values of all runs, as members of an object.
json_members() {
    local key lines=()
    for key in "${setting_names[@]}"; do lines+=("\"$key\":\"${settings[$key]}\""); done
    printf '"settings":{\n%s\n},\n' "$(json_lines "${lines[@]}")"
    printf '"aims":[\n%s\n],\n' "$(json_lines "${aim_objects[@]}")"
    lines=()
    for key in $(printf '%s\n' "${!samples[@]}" | LC_ALL=C sort); do
        # shellcheck disable=SC2086 # a list
        lines+=("\"$key\":$(list ${samples[$key]})")
    done
    printf '"measurements":{\n%s\n}' "$(json_lines "${lines[@]}")"
}
json_lines() { printf '  %s,\n' "$@" | sed '$ s/,$//'; }
