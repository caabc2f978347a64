# The parts of scripts/day for the setup of docs/reference/by-hand.md.
# shellcheck shell=bash

install_part() {
    local start machine
    for machine in db1 "${replicas[@]}"; do start_database "$machine"; done
    say "A first node beside a replica"
    run_sql db1 docs/reference/by-hand.md "A first trial" 1
    send_package db5
    run db5 README.md "Install and test" 2
    open_terminal db5 first docs/reference/by-hand.md "A first trial" 2
    wait_for 60 "the first node" serves db5
    echo down | write db5 /home/admin/down.txt
    with 's/$/ --password-file down.txt/' inline db5 docs/reference/by-hand.md "kingbus-ctl users add repl"
    run_sql db5 docs/reference/by-hand.md "A first trial" 3
    has_all db5
    inline db5 docs/reference/by-hand.md "kingbus-ctl status"
    prints '^healthy'
    close_terminal first
    sql db5 "STOP REPLICA; RESET REPLICA ALL"

    say "A single node, as a command"
    echo up | write desk /home/admin/up.txt
    echo down | write desk /home/admin/down.txt
    install_on kb5
    copy desk kb5 up.txt down.txt
    open_terminal kb5 single docs/reference/by-hand.md "One node" 1
    wait_for 60 "the node on kb5" serves kb5
    expected=2 run kb5 docs/reference/by-hand.md "One node" 2
    # The part semi_sync installs the plugin.
    sql db1 "$(grep '^SET' <<<"$output")"
    run kb5 docs/reference/by-hand.md "One node" 2
    close_terminal single

    say "A single node, as a service"
    copy desk kb4 up.txt down.txt
    sed -E 's/^#(upstream|mysql-listen|replica-)/\1/' packaging/kingbus.yaml | write kb4 /home/admin/next-edit
    start=$EPOCHREALTIME
    install_on kb4
    run kb4 docs/reference/by-hand.md "The service" 1
    serves kb4 >/dev/null || fail "systemctl restart has returned before the node serves"
    figures+=("the package has $(($(stat --format=%s "$package") / 1000000)) MB"
        "from its installation until a node serves: $(awk "BEGIN { printf \"%.1f\", $EPOCHREALTIME - $start }") s")
    inline kb4 docs/guides/install.md "systemctl status kingbus@shop"
    inline kb4 docs/guides/install.md "journalctl -u kingbus@shop"
    inline kb4 docs/guides/install.md "sudo systemctl reload kingbus@shop"
    inline kb4 docs/guides/install.md "sudo apt remove kingbus"
    inline kb4 docs/guides/install.md "sudo apt purge kingbus"
    on kb4 test -e /var/lib/kingbus/identity || fail "apt purge has deleted the log"
    on kb4 rm -r /var/lib/kingbus
}

cluster_part() {
    local number name
    say "Three nodes"
    run desk docs/reference/by-hand.md "Three nodes" 1
    install_on desk "${nodes[@]}"
    for number in 1 2 3; do
        copy desk "kb$number" secret token ca.pem up.txt down.txt "n$number.pem" "n$number.key"
        with "s/^n=1 .*/n=$number/" run "kb$number" docs/reference/by-hand.md "Three nodes" 2
    done
    taken docs/reference/by-hand.md "Three nodes" 3 | write desk /home/admin/.config/kingbus/ctl.yaml
    on desk runuser --login admin --command 'cp token ca.pem .config/kingbus/'
    wait_for 60 "the cluster to be healthy" is_healthy
    run desk docs/reference/by-hand.md "Three nodes" 4 'ctl (status|verify)'
    prints '^healthy'
    open_terminal desk top docs/reference/by-hand.md "Three nodes" 4 'ctl top'
    wait_for 10 "kingbus-ctl top" grep -q n1 "$folder/top.output"
    close_terminal top

    say "Three nodes on one machine"
    copy desk kb5 secret
    for name in n1 n2 n3; do
        open_terminal kb5 "$name" docs/reference/by-hand.md "Three nodes" 5 "export|--name $name"
    done
    wait_for 60 "the nodes on kb5" serves kb5
    for name in n1 n2 n3; do close_terminal "$name"; done
}
