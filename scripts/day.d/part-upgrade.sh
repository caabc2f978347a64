# The part of scripts/day that upgrades a cluster of release 0.1.0, as docs/cluster.md describes.
# shellcheck shell=bash

upgrade_part() {
    local machine leader primary pattern
    [ -n "$first_release" ] || return 0
    say "A new cluster of release 0.1.0"
    for machine in "${nodes[@]}"; do
        inline "$machine" docs/install.md "sudo apt purge kingbus"
    done
    primary=$(<"$folder/primary")
    # That release does not acknowledge commits.
    sql "$primary" "SET PERSIST rpl_semi_sync_source_enabled = OFF"
    for machine in "${nodes[@]}"; do
        tar -C "$first_release" -c kingbus-node | on "$machine" sh -c 'mkdir -p /opt/kingbus; tar -C /opt/kingbus -x'
        libraries | tar -c --dereference --absolute-names --files-from=- | on "$machine" tar -x --absolute-names
        taken docs/install.md "Three nodes" 2 | sed "1,/<<END/d; /^END/,\$d; s/\$n/${machine#kb}/; s/@db1/@$primary/" |
            write "$machine" /home/admin/next-edit
        on "$machine" sh -c 'install -d -o kingbus -m 700 /var/lib/kingbus
            systemd-run --quiet --unit=kingbus-old --uid=kingbus /opt/kingbus/kingbus-node --config /home/admin/next-edit'
    done
    wait_for 60 "the old release" is_healthy
    for machine in "${replicas[@]}"; do
        sql "$machine" "STOP REPLICA; $(taken docs/replication.md Replicas 2 '^(CHANGE|START)')"
    done
    leave_alone "${replicas[@]}"
    check

    say "Upgrade one node after the other, the leader last"
    leader=kb$(cluster_status | awk '/^leader/ { print $2 }' | tr -dc 0-9)
    for machine in $(printf '%s\n' "${nodes[@]}" | grep -vx "$leader") "$leader"; do
        on "$machine" systemctl stop kingbus-old
        install_on "$machine"
        run "$machine" docs/install.md Install 2
        check
        run_lines desk "kingbus-ctl status --admin https://$machine:8707"
        # As in the example, with other releases and nodes.
        pattern=$(taken docs/cluster.md Upgrade | sed -E 's/ +/ +/; s/\(.*\)/\\(0.1.0, .*\\)/; s/n3/.*/')
        [ "$machine" = "$leader" ] || prints "$pattern"
    done
    wait_for 30 "the new feature level" has_risen
    check
}

# libraries: prints those that the first release needs, and Debian lacks.
libraries() {
    ldd "$first_release/kingbus-node" | awk '$2 == "=>" { print $3 }' | sort -u | while read -r path; do
        [ -e "$debian$path" ] || echo "$path"
    done
}

has_risen() { cluster_status | grep -E '^version +[0-9.]+, feature level [2-9]'; }
