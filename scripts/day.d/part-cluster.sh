# The parts of scripts/day for the members, secrets and retention of a cluster that was set up by hand.
# shellcheck shell=bash

members_part() {
    local number
    say "Grow to five nodes"
    with 's/^for n in 1 2 3/for n in 4 5/' run desk docs/reference/by-hand.md "Three nodes" 1 '^(umask|certificate\(|for|done)'
    # On kb5, the log is on another disk.
    taken docs/reference/by-hand.md "The service" 2 | write kb5 /home/admin/next-edit
    on kb5 install -d -o kingbus -g kingbus -m 700 /data/kingbus
    inline kb5 docs/reference/by-hand.md "sudo systemctl edit kingbus"
    install_on kb4
    for number in 4 5; do
        copy desk "kb$number" secret token ca.pem up.txt down.txt "n$number.pem" "n$number.key"
    done
    join 4 kb1
    with 's|^data-dir: .*|data-dir: /data/kingbus|' join 5 kb1
    check
    inline desk docs/guides/placement.md "kingbus-ctl -c shop leader transfer kb2"

    say "Shrink to three nodes"
    for number in 4 5; do
        with "s/n4/n$number/" inline desk docs/reference/by-hand.md "kingbus-ctl members remove n4"
        on "kb$number" systemctl stop kingbus
    done
    check

    say "Replace a lost data directory"
    on kb3 sh -c 'systemctl stop kingbus; rm -r /var/lib/kingbus; systemctl start --no-block kingbus'
    run desk docs/reference/by-hand.md Members 1
    check
}

certificates_part() {
    local number
    say "A new authority, new certificates and a new token"
    with 's/^umask 077/mkdir new; cd new; &/' run desk docs/reference/by-hand.md "Three nodes" 1
    run_lines desk 'cat new/ca.pem >>ca.pem; cp ca.pem .config/kingbus/'
    deploy ca.pem
    run_lines desk 'mv new/n* new/token .; cp token .config/kingbus/'
    deploy token nN.pem nN.key
    run_lines desk 'mv new/ca.* .; cp ca.pem .config/kingbus/'
    deploy ca.pem

    say "A new secret"
    run desk docs/reference/by-hand.md "Certificates and tokens" 1
    deploy secret
    run desk docs/reference/by-hand.md "Certificates and tokens" 2
    deploy secret

    say "A lost secret"
    run_lines desk '(umask 077; openssl rand -hex 32 >secret)'
    for number in 1 2 3; do on "kb$number" systemctl stop kingbus; done
    for number in 1 2 3; do
        copy desk "kb$number" secret
        on "kb$number" sh -c 'install -o kingbus -m 600 /home/admin/secret /etc/kingbus/; systemctl start --no-block kingbus'
    done
    wait_for 60 "the cluster to name the passwords" reports desk 'set the passwords again'
    run desk docs/reference/by-hand.md "Certificates and tokens" 3
    run_lines desk 'kingbus-ctl users passwd cdc'
    # Some replicas use the new password already.
    run desk docs/guides/replication.md Users 1 passwd
    check
}

# deploy FILE…: copies changed files to all nodes, which read them while they run. N in a name is the number of the node.
deploy() {
    local n file files
    for n in 1 2 3; do
        files=()
        for file in "$@"; do files+=("${file//N/$n}"); done
        copy desk "kb$n" "${files[@]}"
        run_lines "kb$n" "sudo install -o kingbus -g kingbus -m 600 ${files[*]} /etc/kingbus/; sudo systemctl reload kingbus"
    done
    check
}

retention_part() {
    local rows
    say "Retention"
    run desk docs/guides/cluster.md Retention 1
    run_lines desk 'kingbus-ctl retention set --segment-size 1MiB'
    wait_for 120 "a few segments" has_segments 4
    run desk docs/guides/runbook.md "A node's disk is full" 2

    say "Archive events, and restore them to an empty server"
    on kb2 sh -c 'cd /var/lib/kingbus; ls segments/*.binlog | head --lines=-1 | tar -c --files-from=-' |
        on kb4 tar -C /home/admin -x --no-same-owner
    start_database kb4
    run kb4 docs/guides/lost-nodes.md "Back up a node" 2
    rows="SELECT COUNT(*), BIT_XOR(CRC32(item)) FROM shop.orders WHERE id <= $(sql kb4 'SELECT MAX(id) FROM shop.orders')"
    [ "$(sql kb4 "$rows")" = "$(sql "$(<"$folder/primary")" "$rows")" ] || fail "the restored rows differ"

    say "Purge"
    # It has never read anything, and would keep the whole log.
    run_lines desk 'kingbus-ctl consumers remove cdc'
    run_lines desk 'kingbus-ctl purge --keep-bytes 1MiB'
    prints '^purged'
    check
}

has_segments() { [ "$(on kb1 find /var/lib/kingbus/segments -name '*.binlog' | wc -l)" -ge "$1" ]; }
