# The functions that several scripts use: messages, waiting, programs, and ports. A script sources this file.
# shellcheck shell=bash

# Messages

# The descriptor that say and note write to. A script whose standard output is its result sets this to 2.
progress=1

# fail MESSAGE [EXIT CODE]: prints the message after the name of the script, and ends the script.
fail() {
    echo "${0##*/}: $1" >&2
    exit "${2:-1}"
}

# say TEXT…: prints the title of a step.
say() {
    if [ -t "$progress" ] && [ -z "${NO_COLOR:-}" ]; then
        printf '\n\e[1m%s\e[0m\n' "$*"
    else
        printf '\n== %s\n' "$*"
    fi >&"$progress"
}

# note TEXT…: prints a line of the current step.
note() { printf '  %s\n' "$*" >&"$progress"; }

# show_ends FOLDER FILE…: after an error, prints the last lines of each file that is not empty. Their names are shown without the folder.
show_ends() {
    local file
    for file in "${@:2}"; do
        [ ! -s "$file" ] || { echo "-- the end of ${file#"$1/"}" && tail -n 5 "$file"; } >&2
    done
}

# Waiting

# wait_for SECONDS WHAT COMMAND…: waits until the command succeeds. Fails if the time is over.
wait_for() { wait_for_process '' "$@"; }

# wait_for_process PID SECONDS WHAT COMMAND…: like wait_for, but fails at once if the process ends.
wait_for_process() {
    local pid=$1 end=$((SECONDS + $2)) what=$3
    shift 3
    until "$@" >/dev/null 2>&1; do
        [ -z "$pid" ] || kill -0 "$pid" 2>/dev/null || fail "a process has ended while the script waited for $what"
        [ "$SECONDS" -lt "$end" ] || fail "timed out while waiting for $what"
        sleep 0.1
    done
}

# Programs

# conda_programs NAME PACKAGE…: installs packages of conda-forge once, and prints the folder of their programs. Ends with 72 without micromamba.
conda_programs() (
    prefix=${KINGBUS_SERVERS:-$HOME/.cache/kingbus}/$1
    mkdir -p "$prefix" && exec 9>"$prefix/lock" && flock 9 || exit
    if [ ! -e "$prefix/complete" ]; then
        command -v micromamba >/dev/null || fail "$1 comes from conda-forge. Install micromamba, and put it into PATH" 72
        rm -rf "$prefix/conda"
        if ! micromamba create --yes --prefix "$prefix/conda" --channel conda-forge "${@:2}" >"$prefix/log" 2>&1; then
            tail -n 5 "$prefix/log" >&2
            fail "micromamba could not install ${*:2} (see $prefix/log)"
        fi
        touch "$prefix/complete"
    fi
    echo "$prefix/conda/bin"
)

# Ports

# free_port PORT: prints the first port of 127.0.0.1 from PORT on that is not in use.
free_port() {
    local port=$1
    while (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null; do
        port=$((port + 1))
    done
    echo "$port"
}
