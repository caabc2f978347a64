# The part of scripts/day that reboots the machine with the primary and the leader. It has machines of its own, each with a server and a node.
# shellcheck shell=bash

reboots_part() {
    local machine round replicas=(db2 db3) nodes=(db1 db2 db3) answer_seconds=5
    say "The short way, with the nodes on the database machines"
    start_plain_replication
    install_on desk "${nodes[@]}"
    with 's/kb/db/g' run desk docs/guides/install.md "Quick start" 1
    start_nodes shop
    taken docs/guides/install.md "Quick start" 3 | sed 's/kb/db/g' | write desk /home/admin/next-edit
    run_lines desk 'editor shop/shop.yaml'
    run desk docs/guides/install.md "Quick start" 4
    follow_primary &
    check_adopted

    for round in 1 2 3 4; do
        machine=$(<"$folder/primary")
        say "Reboot $round: $machine has the primary and the leader"
        run_lines desk "kingbus-ctl -c shop leader transfer $machine"
        reboot "$machine"
        wait_for 60 "MySQL on $machine" sql "$machine" 'SELECT 1'
        check_adopted
        [ "$(<"$folder/primary")" != "$machine" ] || fail "$machine has not handed the primary over"
    done
    run_lines desk 'kingbus-ctl -c shop history --limit 30'
    end_traffic
    replicas=("${nodes[@]}")
    compare_servers
    # The next part gets new machines.
    echo none >"$folder/release"
}
