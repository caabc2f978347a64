# Measures kingbus-ctl proxy beside HAProxy, in front of the same primary; sourced by scripts/bench.
# shellcheck shell=bash

queries_of_turn=2000
connections_of_turn=300
result_megabytes=200 # in each turn

# start_haproxy: with the configuration that Kingbus prints, and this site's ports.
start_haproxy() {
    site_control export --haproxy | sed "s/bind :3306/bind 127.0.0.1:$(port_of haproxy)/; s/bind :3316/bind 127.0.0.1:$(port_of haproxy.readers)/
        s/127.0.0.1:8700/127.0.0.1:$(port_of haproxy.checks)/" >"$folder/haproxy.cfg"
    "$haproxy" -db -n $((connections + 100)) -f "$folder/haproxy.cfg" </dev/null >"$folder/haproxy.log" 2>&1 &
    site_pids[$site.haproxy]=$!
    wait_for_process "$!" 60 "HAProxy to lead to the primary" site_sql haproxy "DO 1"
    record_setting "proxy: HAProxy" "$("$haproxy" -v | awk '{ print $3; exit }')"
}

# proxy_key WAY: the beginning of the keys for db1, proxy or haproxy.
proxy_key() { if [ "$1" = proxy ]; then echo today.proxy; else echo "${1/db1/primary}.proxy"; fi; }

# measure_proxy_turn WAY
measure_proxy_turn() {
    local milliseconds speed
    milliseconds=$("$folder/proxy-client" "$(port_of "$1")" bench queries "$queries_of_turn")
    speed=$("$folder/proxy-client" "$(port_of "$1")" bench result "$result_megabytes")
    record_turn "$(proxy_key "$1").query_ms" "$milliseconds" "$(proxy_key "$1").megabytes_per_second" "$speed"
}

# open_connections WAY COUNT: logs in, runs a statement and logs out, so many times. It needs the program proxy-client, and the user bench.
open_connections() { "$folder/proxy-client" "$(port_of "$1")" bench connect "$2"; }

# name_primary HOST: registers db1 with this name or address, and waits for the proxy. HAProxy keeps the address that it has.
name_primary() {
    local address
    address=$1:$(port_of db1)
    site_control servers add db1 "mysql://root@$address?ssl-mode=disabled" --priority 100 --yes >/dev/null
    wait_for 60 "the proxy to use $address" proxy_uses "$address"
}

# proxy_uses ADDRESS: whether the proxy has last logged this address for the primary.
proxy_uses() { [[ $(grep 'the primary is' "$folder/$site-proxy.log" | tail -n 1) == *" at $1,"* ]]; }

# measure_new_connections: records one run of the processor time for a new connection, at a site with the proxy and HAProxy. The keys are
# {today,haproxy}.proxy.connection.{address,name}_ms: the primary is registered with its address, or with a host name.
measure_new_connections() {
    local host turn way ways
    for host in name:localhost address:127.0.0.1; do
        name_primary "${host#*:}"
        ways=(proxy haproxy)
        for ((turn = 0; turn < turns; turn++)); do
            for way in "${ways[@]}"; do
                begin_usage connections "${site_pids[$site.$way]}"
                open_connections "$way" "$connections_of_turn"
                end_usage connections "$connections_of_turn"
                record_turn "$(proxy_key "$way").connection.${host%:*}_ms" "$processor_ms"
            done
            ways=("${ways[1]}" "${ways[0]}")
        done
    done
    end_turns
}

# has_sessions COUNT: whether the user bench has this many at the primary.
has_sessions() { [ "$(site_sql db1 "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'bench'")" -eq "$1" ]; }

# measure_proxy_memory WAY: records the whole resident memory of its process.
measure_proxy_memory() {
    local client
    wait_for 120 "the earlier connections to end" has_sessions 0
    : >"$folder/held"
    "$folder/proxy-client" "$(port_of "$1")" bench hold "$connections" >>"$folder/held" 2>"$folder/proxy-client.log" &
    client=$!
    wait_for_process "$client" 600 "$connections connections" test -s "$folder/held"
    has_sessions "$connections" || fail "$1 has not kept all connections"
    record "$(proxy_key "$1").memory_mb" "$(awk '/^VmRSS/ { printf "%.1f", $2 * 1024 / 1e6 }' "/proc/${site_pids[$site.$1]}/status")"
    end_process TERM "$client"
    wait_for 120 "the connections to end" has_sessions 0
}

measure_proxy() {
    local site=proxy side=today run turn index ways=(db1 proxy haproxy) files=$((2 * connections + 1000))
    say "kingbus-ctl proxy beside HAProxy"
    prepare_programs kingbus-ctl proxy-client
    [ "$(ulimit -n)" -ge "$files" ] || ulimit -Sn "$files" || fail "the part proxy needs a limit of $files open files"
    start_site_servers --max-connections=$((connections + 100))
    adopt_site
    start_site_proxy
    start_haproxy
    for ((run = 1; run <= runs; run++)); do
        for ((turn = 0; turn < turns; turn++)); do
            for index in "${!ways[@]}"; do measure_proxy_turn "${ways[(index + turn) % ${#ways[@]}]}"; done
        done
        end_turns
        measure_new_connections
        for index in proxy haproxy; do measure_proxy_memory $index; done
        note "a query: $(latest today.proxy.query_ms) ms, and $(latest haproxy.proxy.query_ms) ms through HAProxy"
    done
    end_site
}

print_proxy() {
    heading "kingbus-ctl proxy, in the column node. Other: HAProxy"
    row "a query, ms" proxy.query_ms haproxy.proxy.query_ms
    plain_row "  without a proxy" primary.proxy.query_ms
    row "a result of $result_megabytes MB, MB a second" proxy.megabytes_per_second haproxy.proxy.megabytes_per_second
    plain_row "  without a proxy" primary.proxy.megabytes_per_second
    row "processor time for a new connection, ms" proxy.connection.address_ms haproxy.proxy.connection.address_ms
    row "  to a server with a host name" proxy.connection.name_ms haproxy.proxy.connection.name_ms
    row "memory with $connections connections, MB" proxy.memory_mb haproxy.proxy.memory_mb
}

proxy_aims() {
    aim "time of a query through the proxy, divided by that through HAProxy" "$(ratio {today,haproxy}.proxy.query_ms)" at_most 1.1
    aim "speed of a large result through the proxy, divided by that through HAProxy" "$(ratio {today,haproxy}.proxy.megabytes_per_second)" \
        at_least 0.8
    aim "processor time of the proxy for a new connection, divided by that of HAProxy" \
        "$(ratio {today,haproxy}.proxy.connection.address_ms)" at_most 1.3
    aim "the same if the server has a host name" "$(ratio {today,haproxy}.proxy.connection.name_ms)" at_most 1.3
    aim "memory of the proxy with $connections connections, MB" "$(value today.proxy.memory_mb)" at_most 100
}
