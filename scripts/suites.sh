# Runs suites of tests, each in a process of its own, and keeps their results. scripts/test sources this file.
#
# A run has a folder in $cache/results, with the output of each suite, and the file "results": the name, result and seconds of each suite that
# has ended. The result is "failed", "passed", "skipped", or "partial" if a suite has passed without some of its tests.
# A job is a line with a suite's name and the options that select its tests, separated by tabs. A name alone stands for the
# function test_NAME.
# shellcheck shell=bash

# The number of runs whose folders are kept.
kept_runs=20
# The lines about what could not run.
omissions='^(skipped|left out): |^[^ ]+ (Test|Suite) .* skipped(\.$|: )'

# begin_results KIND: sets results to the folder of the run. An interrupted run of the same sources and settings is continued, unless it is
# the default run. Its failures stay, so that no run can pass by repeating them. Skipped suites are tried again.
begin_results() {
    local folder settings
    # Somebody may have changed the checkout during the build.
    tree=$({ fingerprints Fuzz && cd "$copied" && fingerprints "${source_parts[@]}"; } | sort -z | sha256sum | cut -c -12)
    settings=$(env | grep '^KINGBUS_' | sort | sha256sum | cut -c -6)
    results=$cache/results/$(date -u +%Y%m%dT%H%M%S)-$tree-$1-$settings
    for folder in "$cache"/results/*-"$tree-$1-$settings"; do
        [[ $1 == default* || ! -e $folder/results || -e $folder/ended ]] || results=$folder
    done
    if [ -e "$results/results" ]; then
        sed -i '/\tskipped\t/d' "$results/results"
        echo "continuing the run in $results, in which $(wc -l <"$results/results") suites have ended"
    fi
    mkdir -p "$results"
    touch "$results/results"
    find "$cache/results" -mindepth 1 -maxdepth 1 ! -path "$results" -print0 | sort -rz | tail -z -n "+$kept_runs" | xargs -0 rm -rf --
}

# record NAME COMMAND…: runs the command, unless this run has a result for it. Prints its output only if it fails. The exit code 72 means that
# it cannot run here; if its output names nothing that is skipped, its last line is the reason.
record() {
    local name=$1 log=$results/$1.log start=$SECONDS status=0 result=failed
    echo "$name" >>"$results/planned"
    if cut -f 1 "$results/results" | grep -xF -- "$name" >/dev/null; then return; fi
    # An interruption must not erase a failure.
    if has_line '^[^ ]+ Test .* recorded an issue' "$log"; then status=1; else "${@:2}" >"$log" 2>&1 </dev/null || status=$?; fi
    case $status in
        0) if has_line "$omissions" "$log"; then result=partial; else result=passed; fi ;;
        72)
            result=skipped
            has_line "$omissions" "$log" || sed -i '$s/^/skipped: /' "$log"
            ;;
    esac
    printf '%s\t%s\t%d\n' "$name" "$result" $((SECONDS - start)) >>"$results/results"
    if [ "$result" = failed ]; then cat "$log"; fi
    printf '%-7s %5d s  %s\n' "$result" $((SECONDS - start)) "$name"
}

# run_tests NAME OPTION…: a suite is skipped if none of its tests has passed, and it says why.
run_tests() {
    local log=$results/$1.log
    "${tests[@]}" "${@:2}" && has_ended "$log" || return 1
    has_passed_test "$log" || { has_line "$omissions" "$log" && return 72; }
}

# has_line PATTERN FILE: tests print bytes that are not UTF-8, too.
has_line() { LC_ALL=C grep -saqE -- "$1" "$2"; }

# has_ended FILE: whether this output reaches the end of a run. A process can exit with 0 before that.
has_ended() { has_line '^[^ ]+ Test run with .* passed after' "$1"; }

# has_passed_test FILE: whether this output has one.
has_passed_test() { grep -aE '^[^ ]+ Test .* passed after' "$1" | grep -av '^[^ ]* Test run with' >/dev/null; }

# run_jobs WIDTH: runs the jobs of the standard input in their order, so many at a time.
run_jobs() {
    local job jobs line running=0
    mapfile -t jobs
    ((${#jobs[@]} == 0)) || printf '%s\n' "${jobs[@]}" | cut -f 1 >>"$results/planned" || return
    for line in "${jobs[@]}"; do
        IFS=$'\t' read -r -a job <<<"$line"
        if ((running < $1)); then running=$((running + 1)); else wait -n || true; fi
        if ((${#job[@]} > 1)); then record "${job[0]}" run_tests "${job[@]}"; else record "${job[0]}" "test_${job[0]}"; fi &
    done
    wait
}

# job NAME OPTION…: prints a job.
job() { (IFS=$'\t' && echo "$*"); }

# Prints SUITE/TEST for each test with servers, from the list that check_suites has made.
server_tests() { sed -nE 's|^IntegrationTests\.(IntegrationTests/)?([^(]*).*|\2|p' "$work/tests"; }

# Prints a line of suites.txt for each suite with servers, in the order in which they begin.
server_suites() {
    server_tests | cut -d / -f 1 | uniq | cat scripts/suites.txt - | awk '/^[A-Z]/ && !seen[$1]++ { print $1, $2 ? $2 : "all", $3 ? $3 : "-" }'
}

# server_jobs default|all|timed|untimed: prints the jobs for these tests with servers.
server_jobs() {
    local suite default timed filter
    while read -r suite default timed; do
        filter="^IntegrationTests\.(IntegrationTests/)?$suite/"
        case $1:$default:$timed in
            default:-:* | timed:*:- | untimed:*:all) ;;
            all:* | default:all:* | timed:*:all | untimed:*:-) job "$suite" --filter "$filter" ;;
            default:*) job "$suite" --filter "$filter(${default//,/|})\(" ;;
            timed:*) job "$suite-timed" --filter "$filter(${timed//,/|})\(" ;;
            untimed:*) job "$suite" --filter "$filter" --skip "$filter(${timed//,/|})\(" ;;
        esac
    done < <(server_suites)
}

# listed_tests COLUMN: prints SUITE/TEST for each test that a column of suites.txt selects, even if the test does not exist.
listed_tests() {
    local line names
    while read -r -a line; do
        case ${line[$1 - 1]} in
            -) ;;
            all) server_tests | grep "^${line[0]}/" ;;
            *) IFS=, read -r -a names <<<"${line[$1 - 1]}" && printf '%s\n' "${names[@]/#/${line[0]}/}" ;;
        esac
    done < <(server_suites)
}

# Checks that suites.txt names only tests that exist, and that the default run has a test with servers for each guarantee.
check_suites() {
    local problems guarantee names name
    "${tests[@]}" --list-tests >"$work/tests" || return
    problems=$(
        server_suites | cut -d ' ' -f 1 | grep -vxFf <(server_tests | cut -d / -f 1) | sed 's/^/scripts\/suites.txt names no suite: /'
        { listed_tests 2 && listed_tests 3; } | grep -vxFf <(server_tests) | sed 's/^/scripts\/suites.txt names no test: /'
        listed_tests 2 >"$work/default"
        sed -n '/^## What is guaranteed/,/^## The/p' docs/internals/architecture.md | grep '^| ' | tail -n +2 >"$work/guarantees"
        [ -s "$work/guarantees" ] || echo "docs/internals/architecture.md has no table of guarantees"
        while IFS='|' read -r _ guarantee _ names _; do
            for name in ${names//[\`,]/}; do
                grep -qxF "$name" "$work/default" || echo "the default run lacks $name, which tests that$guarantee"
            done
            [ -n "${names// /}" ] || echo "no test with servers shows that$guarantee"
        done <"$work/guarantees"
    ) || true
    [ -z "$problems" ] || { echo "$problems" >&2 && return 1; }
}

# notes TITLE PATTERN: prints the matching lines of the suites' output, each with its number. It sets noted to their count.
notes() {
    local lines
    lines=$(cd "$results" && export LC_ALL=C && grep -aHE -- "$2" ./*.log | sed -E 's|^\./(.*)\.log:[^[:alpha:]]*|\1: |' | sort) || true
    noted=$(grep -ac . <<<"$lines" || true)
    printf '%s: %d\n' "$1" "$noted"
    [ -z "$lines" ] || uniq -c <<<"$lines"
}

# suites_with RESULT FOLDER: prints their names in one line.
suites_with() { awk -F '\t' -v result="$1" '$2 == result { print $1 }' "$2/results" | paste -sd ' '; }

# Ends the run, and prints what it has found. Fails if a suite has failed, or has no result. It sets caveat for the last line.
end_results() {
    local folder result failed
    touch "$results/ended"
    printf '\n== results of the sources %s, in %s\n' "$tree" "$results"
    sort -u "$results/planned" | { grep -vxFf <(cut -f 1 "$results/results") || true; } | sed 's/$/\tfailed\t0/' >"$work/lost"
    cat "$work/lost" >>"$results/results"
    echo "passed: $(suites_with passed "$results" | wc -w) suites"
    for result in partial skipped; do suites_with "$result" "$results" | sed -n "s/^./$result: &/p"; done
    notes "repeated commands" '^repeated: '
    notes "skipped tests, and parts that are left out" "$omissions"
    ((noted == 0)) || caveat="; skipped or left out: $noted, as named above"
    for folder in "$cache"/results/*-"$tree"-*; do
        failed=$(suites_with failed "$folder")
        [ -z "$failed" ] || [ "$folder" = "$results" ] || echo "with the same sources, these have failed before: $failed ($folder)"
    done
    failed=$(suites_with failed "$results")
    [ -z "$failed" ] || { echo "test: failed: $failed" >&2 && return 1; }
}
