# What the benchmarks of binlog-inspect and flashback share; sourced after measuring.sh.
# shellcheck shell=bash

server_pid=''

end_server() {
    [ -n "$server_pid" ] || return 0
    kill -KILL "$server_pid" 2>/dev/null || true
    wait "$server_pid" 2>/dev/null || true
    server_pid=''
}

# await_server: waits until sql gets an answer.
await_server() {
    local tries=600
    until sql --execute="SELECT 1" >/dev/null 2>&1; do
        kill -0 "$server_pid" 2>/dev/null || fail "the server has ended: $(tail -n 3 "$folder/server.log")"
        tries=$((tries - 1))
        [ "$tries" -gt 0 ] || fail "the server does not answer"
        sleep 0.1
    done
}

# repeat FILE HEAD BYTES RESULT: copies FILE, and appends its events after byte HEAD again and again until RESULT has BYTES.
repeat() {
    cp "$1" "$4"
    while [ "$(stat --format=%s "$4")" -lt "$3" ]; do
        tail -c +$(($2 + 1)) "$1" >>"$4"
    done
}

# first_transaction PROGRAM FILE: prints where the first transaction begins; the events before it belong to the file.
first_transaction() {
    local offset
    offset=$("$1" "$2" | awk '!/^#/ && $4 ~ /^(Gtid|Anonymous_Gtid|GTID)/ { print $1; exit }')
    [[ "$offset" =~ ^[0-9]+$ ]] || fail "the first transaction was not found"
    echo "$offset"
}

holds() { awk "BEGIN { exit !($1) }"; }

# measure OUTPUT PROGRAM…: sets seconds, processor_seconds and memory. The output is a new file, because truncating an old one takes time.
measure() {
    local figures
    [ "$1" = /dev/null ] || rm -f "$1"
    figures=$("$folder/measured" "$@") || fail "has failed: $*"
    read -r seconds processor_seconds memory <<<"$figures"
}
