# The part of scripts/day that upgrades a cluster from the package of the previous release, as docs/guides/cluster.md describes.
# shellcheck shell=bash

upgrade_part() {
    local machine leader primary pattern old level
    [ -n "$older_package" ] || return 0
    old=$(dpkg-deb --field "$older_package" Version)
    say "A new cluster of release $old"
    primary=$(<"$folder/primary")
    for machine in "${nodes[@]}"; do
        inline "$machine" docs/guides/install.md "sudo apt purge kingbus"
        on "$machine" rm -r /var/lib/kingbus
        on "$machine" sh -c 'rm /home/admin/kingbus_*.deb'
    done
    sql "$primary" "SET PERSIST rpl_semi_sync_source_enabled = OFF"
    package=$older_package install_on "${nodes[@]}"
    for machine in "${nodes[@]}"; do
        on "$machine" sh -c 'rm /home/admin/kingbus_*.deb'
        with "s/^n=1 .*/n=${machine#kb}/; s/@db1/@$primary/" run "$machine" docs/reference/by-hand.md "Three nodes" 2
    done
    wait_for 60 "the old release" is_healthy
    for machine in "${replicas[@]}"; do
        sql "$machine" "STOP REPLICA; $(taken docs/guides/replication.md Replicas 2 '^(CHANGE|START)')"
    done
    leave_alone "${replicas[@]}"
    run_sql "$primary" docs/reference/by-hand.md "Commits that are never lost"
    wait_for 90 "the cluster to report semi-sync" reports_semi_sync
    check

    say "Upgrade one node after the other, the leader last"
    # The changelog asks for a limit before the upgrade.
    run desk docs/guides/cluster.md Retention 1 'retention set'
    leader=kb$(cluster_status | awk '/^leader/ { print $2 }' | tr -dc 0-9)
    level=$(feature_level)
    # As in the example, with other releases and nodes.
    pattern=$(taken docs/guides/cluster.md Upgrade | sed -E "s/ +/ +/; s/\(.*\)/\\\\($old, .*\\\\)/; s/level [0-9]+/level [0-9]+/; s/kb3/.*/")
    for machine in $(printf '%s\n' "${nodes[@]}" | grep -vx "$leader") "$leader"; do
        install_on "$machine"
        check
        # As the manual says. A node that has just started gets the other members' first reports within a second.
        wait_for 5 "$machine to report a healthy cluster" at_desk "kingbus-ctl status --admin https://$machine:8707"
        run_lines desk "kingbus-ctl status --admin https://$machine:8707"
        [ "$machine" = "$leader" ] || prints "$pattern"
    done
    wait_for 30 "the new release and its feature level" is_upgraded "$level"
    check
}

feature_level() { cluster_status | sed -En 's/^version .*feature level ([0-9]+).*/\1/p'; }

# is_upgraded FORMER_LEVEL
is_upgraded() { cluster_status | grep -E "^version +$(dpkg-deb --field "$package" Version)," && (($(feature_level) > $1)); }
