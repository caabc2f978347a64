# Measures a site with a standby region that is 80 ms away; sourced by scripts/bench.
#
# Each machine is a network namespace, and long-link joins the two regions. Each region has a machine with its name, for its proxy and its clients.
# shellcheck shell=bash

round_trip_ms=80 region_moves=10 region_readers=5
east_machines=(kb1 kb2 kb3 db1 db2 east) west_machines=(kb4 db3 west)
declare -A machine_addresses=() machine_spaces=() region_writers=()

# The network

# on MACHINE PROGRAM…: runs a program there.
on() { nsenter "--net=${machine_spaces[$1]}" "${@:2}"; }

# start_on MACHINE PROCESS PROGRAM…: starts a process of the site there.
start_on() {
    nsenter "--net=${machine_spaces[$1]}" "${@:3}" </dev/null >>"$folder/$site-$2.log" 2>&1 &
    site_pids[$site.$2]=$!
}

can_make_regions() { [ -w /dev/net/tun ] && unshare --net iptables --wait --list-rules INPUT >/dev/null 2>&1; }
is_other_network() { [ ! "$1" -ef /proc/self/ns/net ]; }

# make_machine NAME: a process keeps its namespace, so nothing stays after the script.
make_machine() {
    unshare --net sleep infinity &
    site_pids[$site.space.$1]=$! machine_spaces[$1]=/proc/$!/ns/net
    wait_for 10 "a network namespace" is_other_network "${machine_spaces[$1]}"
}

# make_region BRIDGE MACHINE…
make_region() {
    local machine
    make_machine "$1"
    on "$1" ip -batch - <<<$'link add bridge0 type bridge\nlink set bridge0 up'
    for machine in "${@:2}"; do
        make_machine "$machine"
        machine_addresses[$machine]=10.77.0.$((${#machine_addresses[@]} + 1))
        on "$1" ip link add "to-$machine" up master bridge0 type veth peer name eth0 netns "${machine_spaces[$machine]}"
        on "$machine" ip -batch - <<<$'link set lo up\nlink set eth0 up\n'"address add ${machine_addresses[$machine]}/24 dev eth0"
    done
}

make_regions() {
    local bridge
    machine_addresses=()
    make_region east-bridge "${east_machines[@]}"
    make_region west-bridge "${west_machines[@]}"
    echo 0 >"$folder/link"
    start_on east-bridge link "$folder/long-link" "$folder/link" "${machine_spaces[east-bridge]}" "${machine_spaces[west-bridge]}"
    for bridge in {east,west}-bridge; do wait_for 10 "the link" on "$bridge" ip link set far0 master bridge0 txqueuelen 10000 up; done
}

# set_link MILLISECONDS|cut
set_link() {
    echo "$1" >"$folder/link.new"
    mv "$folder/link.new" "$folder/link"
    kill -HUP "${site_pids[$site.link]}"
}

# addresses MACHINE…: prints them with commas.
addresses() {
    local machine list=''
    for machine in "$@"; do list+=${list:+,}${machine_addresses[$machine]}; done
    echo "$list"
}

# The cluster

# region_control REGION ARGUMENT…: kingbus-ctl
region_control() {
    on "$1" env -C "$folder/regions" XDG_CONFIG_HOME="$folder/regions/home" "$programs/kingbus-ctl" "${@:2}" </dev/null 2>>"$folder/ctl.log"
}

# region_view REGION COMMAND…: prints the JSON of a command. Its exit code is 2 while the cluster has an alert.
region_view() { region_control "$1" -c shop "${@:2}" --output json || true; }

# install_bundle MACHINE BUNDLE
install_bundle() { "$programs/kingbus-node" install "$folder/regions/shop/$2.bundle" --prefix "$folder/regions/$1" >/dev/null; }

start_region_node() {
    start_on "$1" "$1" "$programs/kingbus-node" --config "$folder/regions/$1/etc/kingbus/shop/kingbus.yaml" --min-free 1GiB
}

start_region_proxy() {
    local files=$folder/regions/$1/etc/kingbus/shop
    start_on "$1" "proxy-$1" "$programs/kingbus-ctl" proxy --admin "$(sed -n 's/^admin: //p' "$files/ctl.yaml")" \
        --token-file "$files/read-token" --tls-ca "$files/ca.pem" --state-file "$files/proxy.json"
}

start_region_server() { start_site_server "$1" --bind-address='*' --report-host="${machine_addresses[$1]}"; }

describe_regions() {
    local server
    echo "cluster: shop
nodes: [$(addresses kb1 kb2 kb3 kb4)]
regions: {east: [$(addresses kb1 kb2 kb3), db1, db2], west: [$(addresses kb4), db3]}
retain-bytes: 4GiB
password-file: kingbus.password
failover: auto
target-lag: 10s
users: {repl: {password-file: repl.password}}
servers:"
    for server in "${site_servers[@]}"; do echo "  $server: mysql://kingbus@${machine_addresses[$server]}:$(port_of "$server")"; done
}

# Follows the quick start of the manual.
start_regions() {
    local name
    make_regions
    reserve_site_ports
    for name in "${site_servers[@]}"; do port_spaces[$(port_of "$name")]=${machine_spaces[$name]}; done
    for name in "${site_servers[@]}"; do start_region_server "$name"; done
    prepare_site_servers
    mkdir "$folder/regions"
    region_control east init shop --nodes "$(addresses kb1 kb2 kb3 kb4)" >/dev/null
    describe_regions >"$folder/regions/shop/shop.yaml"
    sql_at "$(port_of db1)" --delimiter=';' <"$folder/regions/shop/user.sql"
    site_sql db1 "CREATE TABLE shop.orders (id BIGINT PRIMARY KEY) // CREATE TABLE shop.texts (text BLOB) ENGINE = BLACKHOLE //
        CREATE DATABASE bench // CREATE TABLE bench.delay (id INT PRIMARY KEY) // GRANT ALL ON bench.* TO bench //
        GRANT REPLICATION SLAVE ON *.* TO bench //
        CREATE PROCEDURE shop.add_texts(transactions INT) WHILE transactions > 0 DO
            INSERT INTO shop.texts VALUES (REPEAT(RANDOM_BYTES(1000), 10)); DO SLEEP(0.005); SET transactions = transactions - 1;
        END WHILE //"
    for name in db2 db3; do
        site_sql "$name" "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${machine_addresses[db1]}', SOURCE_PORT = $(port_of db1),
            SOURCE_USER = 'bench', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1 // START REPLICA"
    done
    wait_for_replicas db1
    set_link "$round_trip_ms"
    for name in kb1 kb2 kb3 kb4; do install_bundle "$name" "${machine_addresses[$name]}" && start_region_node "$name"; done
    region_control east apply shop/shop.yaml --yes >/dev/null
    for name in east west; do install_bundle "$name" client && start_region_proxy "$name"; done
    wait_for_regions
}

wait_for_regions() { wait_for 120 "a healthy cluster" region_control east -c shop status; }

# has_standing SERVER STANDING
has_standing() { [ "$(region_view west servers list | jq -r ".servers[] | select(.name == \"$1\").standing")" = "$2" ]; }

# Clients

# start_region_writer REGION: its commits go to the file commits.REGION.
start_region_writer() {
    : >"$folder/commits.$1"
    nsenter "--net=${machine_spaces[$1]}" "$folder/steady-writer" 6446 bench >>"$folder/commits.$1" 2>"$folder/writer-$1.log" &
    region_writers[$1]=$!
    wait_for_region_commits "$1" 5
}

end_region_writer() { end_process TERM "${region_writers[$1]}"; }

# wait_for_region_commits REGION COUNT: waits for so many more commits.
wait_for_region_commits() { wait_for 120 "commits in $1" has_commits $(($(count_commits ".$1") + $2)) ".$1"; }

# Measurements

# time_region_commits KEY: one turn of the client in east.
time_region_commits() {
    local result
    result=$(on east "$folder/commit-clients" 6446 bench 1 300 "$next_row")
    next_row=$((next_row + 300))
    record_turn "today.regions.commit.$1.p50_ms" "${result%% *}"
}

measure_region_commits() {
    local turn stopped=kb1
    for ((turn = 0; turn < turns; turn++)); do
        set_link 0 && wait_for_replicas db1 && time_region_commits near
        set_link "$round_trip_ms" && wait_for_replicas db1 && time_region_commits far
    done
    [ "$(region_view east status | jq -r .leader)" != "${machine_addresses[kb1]}" ] || stopped=kb2
    set_link cut
    kill_in_site "$stopped"
    for ((turn = 0; turn < turns; turn++)); do time_region_commits cut; done
    end_turns
    set_link "$round_trip_ms"
    start_region_node "$stopped"
    wait_for_replicas db1
    wait_for_regions
}

primary_binlog_bytes() { site_sql db1 "SHOW BINARY LOGS" | awk '{ bytes += $2 } END { print bytes }'; }

# count_region_bytes KEY COMMAND…: records the bytes of all IP packets between the regions' nodes, divided by those of the primary's binlog.
count_region_bytes() {
    local before
    before=$(primary_binlog_bytes)
    on kb4 iptables --wait --zero
    "${@:2}"
    wait_for_replicas db1
    record "today.regions.bytes.$1" "$(on kb4 iptables --wait --list --numeric --verbose --exact |
        awk -v written=$(($(primary_binlog_bytes) - before)) '$1 ~ /^[0-9]+$/ { bytes += $2 } END { printf "%.4f", bytes / written }')"
}

# Records the highest loss that the status reports in 15 seconds, while the client in east commits.
sample_region_loss() {
    local end=$((SECONDS + 15)) losses=()
    start_region_writer east
    while [ "$SECONDS" -lt "$end" ]; do
        losses+=("$(region_view east status | jq -e .regions.loss_seconds)") || fail "the status has no loss_seconds"
        pause 0.3
    done
    end_region_writer east
    record today.regions.reported_loss.seconds "$(printf '%.4f\n' "${losses[@]}" | sort -n | tail -n 1)"
}

has_region_readers() {
    [ "$(region_view west status | jq --arg node "${machine_addresses[kb4]}" '[.replicas[] | select(.node == $node)] | length')" \
        -eq $((region_readers + 1)) ]
}

measure_region_traffic() {
    local reader
    for ((reader = 1; reader <= region_readers; reader++)); do
        start_on west "reader$reader" env MYSQL_PWD="$(<"$folder/regions/shop/repl.password")" "$home/bin/mysqlbinlog" --user=repl \
            --host="${machine_addresses[kb4]}" --port=3307 --ssl-mode=REQUIRED --read-from-remote-source=BINLOG-DUMP-GTIDS --stop-never \
            --connection-server-id=$((100 + reader)) --raw --result-file="$folder/regions/reader$reader." ''
    done
    wait_for 60 "the readers and db3 to read from the node in west" has_region_readers
    on kb4 iptables --wait --append INPUT --source "$(addresses kb1 kb2 kb3)"
    on kb4 iptables --wait --append OUTPUT --destination "$(addresses kb1 kb2 kb3)"
    count_region_bytes large site_sql db1 "CALL shop.add_texts(1500)"
    count_region_bytes small sample_region_loss
    has_region_readers || fail "a reader has left the node in west"
    for ((reader = 1; reader <= region_readers; reader++)); do kill_in_site "reader$reader"; done
}

# measure_move SERVER REGION
measure_move() {
    local region server
    for region in east west; do start_region_writer "$region"; done
    region_control "$2" -c shop switchover --to "$1" >/dev/null
    for server in "${site_servers[@]}"; do wait_for 120 "$server to be a member" has_standing "$server" member; done
    for region in east west; do wait_for_region_commits "$region" 10; done
    for region in east west; do
        end_region_writer "$region"
        record "today.regions.move.$2.seconds" "$(longest_pause ".$region")"
        record today.regions.move.lost "$(missing_commits "$1" ".$region" | wc -l)"
    done
    note "to $1: $(longest_pause .east) s in east, $(longest_pause .west) s in west"
}

# East is cut off, confirms some more commits, and dies.
measure_region_loss() {
    local name start before last_id oldest_id
    for name in east west; do start_region_writer "$name"; done
    set_link cut
    last_id=$(tail -n 1 "$folder/commits.east" | cut -d ' ' -f 1)
    wait_for_region_commits east 100
    end_region_writer east
    for name in kb1 kb2 kb3 db1 db2 proxy-east; do kill_in_site "$name"; done
    before=$(count_commits .west) start=$EPOCHREALTIME
    region_control west -c shop failover --to db3 --region-lost --yes >/dev/null
    wait_for 120 "a commit in west" has_commits $((before + 1)) .west
    record today.regions.takeover.seconds "$(seconds_between "$start" "$EPOCHREALTIME")"
    # An id is a time in microseconds.
    oldest_id=$(missing_commits db3 .east | sort -n | sed -n 1p)
    record today.regions.actual_loss.seconds "$(calculate "($last_id > $oldest_id ? $last_id - $oldest_id : 0) / 1e6")"
}

is_region_healthy_but_alone() { [ "$(region_view west status | jq -c '[.alerts[].code] - ["no_candidate"]')" = '["region_alone"]' ]; }

measure_region_return() {
    local name commands=1 clones=0 start=$EPOCHREALTIME
    set_link "$round_trip_ms"
    for name in db1 db2; do start_region_server "$name"; done
    for name in kb1 kb2 kb3; do start_region_node "$name"; done
    start_region_proxy east
    for name in db1 db2; do
        wait_for 120 "$name to be held" has_standing "$name" held
        region_control west -c shop servers rejoin "$name" --yes >/dev/null
        commands=$((commands + 1))
    done
    wait_for 120 "east to be the standby region" is_region_healthy_but_alone
    region_control east -c shop switchover --to db1 >/dev/null
    wait_for_regions
    record today.regions.return.seconds "$(seconds_between "$start" "$EPOCHREALTIME")"
    end_region_writer west
    wait_for_replicas db1
    for name in "${site_servers[@]}"; do clones=$((clones + $(site_sql "$name" "SELECT COUNT(*) FROM performance_schema.clone_status"))); done
    record today.regions.return.commands "$commands" today.regions.return.clones "$clones" today.regions.return.differences \
        $(($(for name in "${site_servers[@]}"; do site_sql "$name" "CHECKSUM TABLE shop.orders, bench.delay" | cksum; done | sort -u | wc -l) - 1))
}

measure_regions() {
    local run move site=regions
    say "Two regions, $round_trip_ms ms apart"
    can_make_regions || { note "This part is left out: it needs root, iptables and /dev/net/tun." && return; }
    prepare_programs kingbus-ctl steady-writer long-link
    for ((run = 1; run <= runs; run++)); do
        start_regions
        measure_region_commits
        measure_region_traffic
        for ((move = 0; move < region_moves; move++)); do
            measure_move db3 west
            measure_move db1 east
        done
        measure_region_loss
        measure_region_return
        end_site
        rm -rf "$folder/regions"
        port_spaces=()
    done
}

print_regions() {
    heading "Two regions, $round_trip_ms ms apart"
    row "a commit in east, ms; other: without the delay" regions.commit.far.p50_ms today.regions.commit.near.p50_ms
    row "  with the link cut and one node of east stopped" regions.commit.cut.p50_ms today.regions.commit.near.p50_ms
    row "what west lacks, s: the highest value of the status" regions.reported_loss.seconds
    row "  the age of the oldest lost commit at a cut" regions.actual_loss.seconds
    row "IP bytes between the nodes for each byte of the log: 10 KB each" regions.bytes.large
    row "  transactions of one small row" regions.bytes.small
    row "pause of a client in a move to west, s" regions.move.west.seconds
    row "  in the move back" regions.move.east.seconds
    row "a lost region: from the command to the first commit, s" regions.takeover.seconds
    row "  from the start of its hosts until it has the primary again" regions.return.seconds
}

region_aims() {
    local key=today.regions
    aim "regions: a local commit, divided by one without delay" "$(ratio $key.commit.{far,near}.p50_ms)" at_most 1.05
    aim "the same with the link cut and one node stopped" "$(ratio $key.commit.{cut,near}.p50_ms)" at_most 1.05
    aim "regions: what the standby region lacks under a steady load, s" "$(highest $key.{reported,actual}_loss.seconds)" at_most 0.5
    aim "regions: bytes between the nodes with $region_readers readers, divided by the log" "$(value $key.bytes.large)" at_most 1.2
    aim "regions: commits that are lost in $region_moves moves and back" "$(highest $key.move.lost)" at_most 0
    aim "the longest pause of a client in these moves, s" "$(highest $key.move.{east,west}.seconds)" at_most 3
    aim "regions: from failover --region-lost to the first commit, s" "$(highest $key.takeover.seconds)" at_most 20
    aim "regions: commands for the return and the move back" "$(highest $key.return.commands)" at_most 3
    aim "servers that were cloned, or have other rows afterwards" "$(highest $key.return.{clones,differences})" at_most 0
}
