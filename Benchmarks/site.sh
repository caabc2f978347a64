# Starts and ends sites: three MySQL servers that sync each commit, with or without three nodes and a proxy; sourced by scripts/bench.
#
# The functions work on the site that $site names. Its processes are db1 to db3, n1 to n3, and proxy.
# shellcheck shell=bash

site=''
site_servers=(db1 db2 db3)
declare -A site_bases=() site_pids=()
# The places in a site's block of ports.
declare -A site_places=(
    [db1]=0 [db2]=1 [db3]=2 [db1.group]=3 [db2.group]=4 [db3.group]=5 [n1]=6 [n2]=7 [n3]=8 [n1.admin]=9 [n2.admin]=10 [n3.admin]=11
    [n1.peer]=12 [n2.peer]=13 [n3.peer]=14 [proxy]=15 [proxy.readers]=16 [haproxy]=17 [haproxy.readers]=18 [haproxy.checks]=19
)

# port_of PLACE
port_of() { echo $((site_bases[$site] + site_places[$1])); }

# site_sql SERVER STATEMENTS
site_sql() { sql_at "$(port_of "$1")" --execute="$2"; }

# start_site_server SERVER OPTION…
start_site_server() {
    start_server "$site-$1" "$(port_of "$1")" "${1#db}" --sync-binlog=1 --innodb-flush-log-at-trx-commit=1 --innodb-buffer-pool-size=256M \
        --loose-innodb-redo-log-capacity=256M --report-host=127.0.0.1 "${@:2}"
    site_pids[$site.$1]=$server_pid
}

reserve_site_ports() {
    local base
    [ -z "${site_bases[$site]:-}" ] || return 0
    reserve_block
    site_bases[$site]=$base
}

# start_site_servers OPTION…: starts three empty servers.
start_site_servers() {
    local server
    reserve_site_ports
    for server in "${site_servers[@]}"; do start_site_server "$server" "$@"; done
    prepare_site_servers
}

# prepare_site_servers: waits until they answer. The user bench has no password, and may use the database shop of db1.
prepare_site_servers() {
    local server
    for server in "${site_servers[@]}"; do
        wait_for_process "${site_pids[$site.$server]}" 120 "$server to answer" site_sql "$server" "DO 1"
        check_settings "sites: servers" "$(port_of "$server")" version sync_binlog=1 innodb_flush_log_at_trx_commit=1
    done
    site_sql db1 "CREATE DATABASE shop // CREATE USER bench // GRANT ALL ON shop.* TO bench"
}

# wait_for_replicas SERVER: waits until the other servers have applied the transactions of this one.
wait_for_replicas() {
    local server wanted
    wanted=$(site_sql "$1" "SELECT REPLACE(@@GLOBAL.gtid_executed, '\n', '')")
    for server in "${site_servers[@]}"; do
        [ "$(site_sql "$server" "SELECT WAIT_FOR_EXECUTED_GTID_SET('$wanted', 1800)")" = 0 ] || fail "$site: $server does not catch up with $1"
    done
}

# site_processes BEGINNING: prints the ids of its processes whose names begin so.
site_processes() {
    local key
    for key in "${!site_pids[@]}"; do [[ $key != "$site.$1"* ]] || echo "${site_pids[$key]}"; done
}

# kill_in_site PROCESS
kill_in_site() {
    end_process KILL "${site_pids[$site.$1]}"
    unset "site_pids[$site.$1]"
}

# end_site: ends its processes, and removes their data. That can be gigabytes, so it is not left for the end.
end_site() {
    local key
    for key in "${!site_pids[@]}"; do [[ $key != "$site".* ]] || kill_in_site "${key#"$site".}"; done
    rm -rf "$folder/$site"-{db,n}[123] "$folder/$site-state"
    sync --file-system "$folder"
}

# Kingbus

site_admin() { echo "http://127.0.0.1:$(port_of n1.admin),http://127.0.0.1:$(port_of n2.admin),http://127.0.0.1:$(port_of n3.admin)"; }

# site_control ARGUMENT…: kingbus-ctl
site_control() { MYSQL_PWD='' "$programs/kingbus-ctl" "$@" --admin "$(site_admin)" </dev/null 2>>"$folder/ctl.log"; }

# start_site_node NODE: starts the kingbus-node of $side.
start_site_node() {
    "${node_programs[$side]}" --name "$1" --data-dir "$folder/$site-$1" --min-free 1GiB --retain-bytes 4GiB --secret-file "$folder/secret" \
        --initial-cluster "n1=127.0.0.1:$(port_of n1.peer),n2=127.0.0.1:$(port_of n2.peer),n3=127.0.0.1:$(port_of n3.peer)" \
        --mysql-listen "127.0.0.1:$(port_of "$1")" --admin-listen "127.0.0.1:$(port_of "$1.admin")" \
        --peer-listen "127.0.0.1:$(port_of "$1.peer")" </dev/null >>"$folder/$site-$1.log" 2>&1 &
    site_pids[$site.$1]=$!
}

# adopt_site: starts the nodes, and registers the servers for automatic failover. db1 is the primary, and db2 is the last choice.
adopt_site() {
    local name
    make_secret
    for name in "${members[@]}"; do start_site_node "$name"; done
    for name in db1:100 db2:80 db3:90; do
        [[ " ${site_servers[*]} " == *" ${name%:*} "* ]] || continue
        wait_for 120 "${name%:*} to be registered" \
            site_control servers add "${name%:*}" "mysql://root@127.0.0.1:$(port_of "${name%:*}")?ssl-mode=disabled" --priority "${name#*:}" --yes
    done
    site_control failover auto on >/dev/null
    wait_for_health
}

# wait_for_health: asks only once a second, because each question is a new process.
wait_for_health() {
    local end=$((SECONDS + 600))
    until site_control status >"$folder/status.log"; do
        [ "$SECONDS" -lt "$end" ] || fail "$site does not become healthy"
        pause 1
    done
}

# site_primary: prints the name of the primary.
site_primary() { site_control primary | cut -d ' ' -f 1; }

primary_epoch() { [[ $(site_control servers list --output json || true) =~ \"epoch\":([0-9]+) ]] && echo "${BASH_REMATCH[1]}"; }

# site_leader: prints the name of the leader.
site_leader() { [[ $(site_control status --output json || true) =~ \"leader\":\"(n[123])\" ]] && echo "${BASH_REMATCH[1]}"; }

start_site_proxy() {
    "$programs/kingbus-ctl" proxy --writers "127.0.0.1:$(port_of proxy)" --readers "127.0.0.1:$(port_of proxy.readers)" \
        --state-file "$folder/$site-state" --admin "$(site_admin)" </dev/null >"$folder/$site-proxy.log" 2>&1 &
    site_pids[$site.proxy]=$!
    wait_for_process "$!" 60 "the proxy to lead to the primary" site_sql proxy "DO 1"
}

# Silence

silent_ports=''

# silence_rule OPERATION: inserts or deletes the rule. It is for INPUT, because a sender gets an error for a packet that OUTPUT drops.
silence_rule() { iptables --wait "$1" INPUT --in-interface lo --protocol tcp --match multiport --ports "$silent_ports" --jump DROP; }

can_silence() { iptables --wait --list-rules INPUT >/dev/null 2>&1; }

# begin_silence PLACE…, end_silence: drops all packets from and to these ports, as if their host had lost power.
begin_silence() {
    local place
    for place in "$@"; do silent_ports+=${silent_ports:+,}$(port_of "$place"); done
    silence_rule --insert
}
end_silence() {
    [ -z "$silent_ports" ] || silence_rule --delete || true
    silent_ports=
}

# silence_with_node SERVER NODE: like begin_silence, for a host with both. The node is stopped, because its own connections have other ports.
silence_with_node() {
    begin_silence "$1" "$2" "$2.admin" "$2.peer"
    kill -STOP "${site_pids[$site.$2]}"
}
