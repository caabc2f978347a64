# Measures what processes use: processor time, context switches and system calls; sourced by scripts/bench.
# shellcheck shell=bash

declare -A usage_pids=() usage_before=() usage_begun=()

# begin_usage KEY PID…: begins to measure the processes, all together.
begin_usage() {
    usage_pids[$1]=${*:2}
    usage_before[$1]=$("$folder/process-usage" "${@:2}")
    usage_begun[$1]=$EPOCHREALTIME
}

# end_usage KEY COUNT: sets processor_ms, switches and voluntary_switches to what the processes have used since begin_usage, divided by the count, and
# usage_seconds to the time since then.
end_usage() {
    local after
    # shellcheck disable=SC2086 # a list
    after=$("$folder/process-usage" ${usage_pids[$1]})
    read -r processor_ms switches voluntary_switches usage_seconds < <(awk -v count="$2" \
        '{ printf "%.4f %.2f %.2f %.4f\n", ($5 - $1) / count, ($6 - $2) / count, ($7 - $3) / count, $8 - $4 }' \
        <<<"${usage_before[$1]} ${usage_begun[$1]} $after $EPOCHREALTIME")
}

# choose_call_counter: sets call_counter to perf, to strace, or to nothing. strace stops a process at each call, which can change what it does.
choose_call_counter() {
    local probe
    sleep 10 &
    probe=$!
    for call_counter in perf strace ''; do
        [ -z "$call_counter" ] || ! count_calls "$probe" true 2>/dev/null || break
    done
    end_process TERM "$probe"
    record_setting "system calls" "${call_counter:+counted by }${call_counter:-not counted: neither perf nor strace can attach to a process}"
}

# count_calls PID COMMAND…: sets calls to the number of system calls that all threads of the process make while the command runs.
count_calls() {
    local tracer
    if [ "$call_counter" = perf ]; then
        perf stat --field-separator=, --event=raw_syscalls:sys_enter --pid="$1" --output="$folder/calls" -- "${@:2}" >/dev/null \
            2>"$folder/perf.log" || return
        # perf prints words instead of 0 for a process that has not run.
        calls=$(awk -F , '/raw_syscalls/ { print $1 + 0 }' "$folder/calls")
    else
        : >"$folder/strace.out"
        strace -f -c -o "$folder/calls" -p "$1" 2>"$folder/strace.out" &
        tracer=$!
        until grep -q attached "$folder/strace.out"; do
            kill -0 "$tracer" 2>/dev/null || return
            pause 0.01
        done
        "${@:2}" >/dev/null
        end_process TERM "$tracer"
        calls=$(awk '$NF == "total" { calls = $4 } END { print calls + 0 }' "$folder/calls")
    fi
    [ -n "$calls" ]
}
