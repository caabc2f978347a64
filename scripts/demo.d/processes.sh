# The processes of scripts/demo.
#
# The file pids has a line "ID START NAME" for each. The start time distinguishes it from a later process with the same id.
# shellcheck shell=bash

# started_at ID: prints when the process started, and nothing if it has ended.
started_at() { sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | awk '$1 != "Z" { print $20 }'; }

# launch NAME COMMAND…: starts a command in the background, where signals of this terminal do not reach it. Its output goes to NAME.log.
launch() {
    local name=$1
    shift
    setsid "$@" >>"$folder/$name.log" 2>&1 </dev/null &
    local pid=$!
    disown "$pid"
    echo "$pid $(started_at "$pid") $name" >>"$folder/pids"
}

# running [NAME…]: prints the ids of the processes that still run.
running() {
    local pid start name
    [ -f "$folder/pids" ] || return 0
    while read -r pid start name; do
        [ $# -eq 0 ] || [[ " $* " == *" $name "* ]] || continue
        [ "$(started_at "$pid")" != "$start" ] || echo "$pid"
    done <"$folder/pids"
}

# The nodes stop cleanly. The servers are killed, because their data is removed anyway.
end_all() {
    local pids attempt
    mapfile -t pids < <(running "${nodes[@]}")
    [ ${#pids[@]} -eq 0 ] || kill -TERM "${pids[@]}" 2>/dev/null || true
    for ((attempt = 0; attempt < 200; attempt++)); do
        [ -n "$(running "${nodes[@]}")" ] || break
        sleep 0.1
    done
    mapfile -t pids < <(running)
    [ ${#pids[@]} -eq 0 ] || kill -KILL "${pids[@]}" 2>/dev/null || true
    while [ -n "$(running)" ]; do
        sleep 0.1
    done
}

clean_up() {
    local status=$?
    trap - EXIT
    [ "$status" -eq 0 ] || show_ends "$folder" "$folder"/*.log
    end_all
    rm -rf "$folder"
    [ "$status" -ne 0 ] || note "Nothing is left running, and $folder is removed."
    exit "$status"
}

# pid_of NAME: prints the id of the last process that was started with this name, also if it has ended.
pid_of() { awk -v name="$1" '$3 == name { pid = $1 } END { print pid }' "$folder/pids"; }
