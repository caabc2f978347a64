# The jobs of scripts/day that change secrets, packages and machines of the cluster "shop". The part "adoption" runs them while its client writes.
# shellcheck shell=bash

second_day() {
    local server databases=(db1 db2 db3)
    say "The client connects through the proxy, and the database machines get their bundle"
    enter_at_proxy
    install_on "${databases[@]}"
    install_bundle database "${databases[@]}"
    on desk cp -a /home/admin/shop /home/admin/old

    job "change both passwords" change_passwords
    job "change both tokens, the authority and the secret" change_bundles
    job "update MySQL's package on three servers" update_packages
    job "reboot seven machines" reboot_machines
    job "replace a node's machine" replace_machine

    say "A colleague has only the checkout and the read token"
    on desk runuser --login admin --command 'mkdir -p ci/shop; cp shop/{shop.yaml,ca.pem,read-token} ci/shop'
    # shellcheck disable=SC2016 # expanded on the machine
    with 's|^kingbus-ctl .*|(cd ci; XDG_CONFIG_HOME=$PWD &)|' run desk docs/guides/secrets.md "Work as a team" 1
    enter_at
    on desk systemctl disable --now kingbus-proxy@shop
    for server in "${databases[@]}"; do on "$server" systemctl disable kingbus-handover@shop; done
}

# job WHAT FUNCTION: runs it, and notes how many commands the administrator has typed.
job() {
    say "${1^}"
    rm -f "$folder/typed.commands"
    "$2"
    figures+=("$1: $(wc -l <"$folder/typed.commands") commands, of them $(grep -c '^sudo' "$folder/typed.commands" || true) as root on a machine")
    check_adopted
}

# enter_at [OPTION OF mysql…]: the client connects again, with these options. Without any, it goes to the primary.
enter_at() {
    local primary session
    echo "$*" >"$folder/entrance"
    primary=$(<"$folder/primary")
    for session in $(sql "$primary" "SELECT id FROM performance_schema.processlist WHERE user = 'app'"); do
        sql "$primary" "KILL $session" || true
    done
    goes_on
}

enter_at_proxy() {
    with 's/^sudo/cd shop; &/;' run desk docs/guides/install.md "Quick start" 5 install
    run desk docs/guides/install.md "Quick start" 5 systemctl
    enter_at --host=127.0.0.1 --port=6446
}

# install_bundle NAME MACHINE…
install_bundle() {
    local name=$1 machine
    shift
    for machine in "$@"; do
        on desk cat "/home/admin/shop/$name.bundle" | write "$machine" "/home/admin/$name.bundle"
        with "s/kb1/$name/" run "$machine" docs/guides/secrets.md "Replace the tokens, the CA and the secret" 2
    done
}

# logs_in USER PASSWORD HOST PORT
logs_in() { on desk mysql --user="$1" --password="$2" --host="$3" --port="$4" --execute='SELECT 1' 2>/dev/null >&2; }
is_refused() { ! "$@"; }

change_passwords() {
    local of_servers of_replicas machine
    of_servers=$(on desk cat /home/admin/shop/kingbus.password)
    of_replicas=$(sql db2 'SELECT User_password FROM mysql.slave_master_info')
    logs_in kingbus "$of_servers" db1 3306 || fail "the password of the servers does not work"
    logs_in kingbus.servers "$of_replicas" kb1 3307 || fail "the password of the replicas does not work"
    run desk docs/guides/secrets.md "Change the passwords" 1
    for machine in "${databases[@]}"; do
        wait_for 10 "$machine to refuse the old password" is_refused logs_in kingbus "$of_servers" "$machine" 3306
    done
    for machine in "${nodes[@]}"; do
        wait_for 10 "$machine to refuse the old password" is_refused logs_in kingbus.servers "$of_replicas" "$machine" 3307
    done
}

# accepts MACHINE TOKEN: whether its node takes a token of the administrator's folders.
accepts() { at_desk "XDG_CONFIG_HOME=/nowhere kingbus-ctl members list --admin https://$1:8707 --token-file $2 --tls-ca shop/ca.pem"; }

install_bundles() {
    local machine
    install_bundle kb1 kb1
    install_bundle client desk
    install_bundle database "${databases[@]}"
    for machine in kb2 kb3; do install_bundle "$machine" "$machine"; done
    for machine in "${nodes[@]}"; do wait_for 30 "$machine to take the new token" accepts "$machine" shop/token; done
}

change_bundles() {
    local machine token heading="Replace the tokens, the CA and the secret"
    run desk docs/guides/secrets.md "$heading" 1
    prints 'round 1 of 2'
    install_bundles
    run desk docs/guides/secrets.md "$heading" 3
    prints 'round 2 of 2'
    install_bundles
    for machine in "${nodes[@]}"; do
        for token in token read-token; do is_refused accepts "$machine" "old/$token" >/dev/null || fail "$machine accepts the old $token"; done
        [ "$(on "$machine" head -n 1 /etc/kingbus/shop/secret)" != "$(on desk head -n 1 /home/admin/old/secret)" ] || fail "$machine has the old secret"
        wait_for 30 "$machine to refuse the old authority" is_refused is_member "$machine" old
        is_member "$machine" shop || fail "$machine refuses the new authority"
    done
}

# is_member MACHINE FOLDER: whether its node would verify the certificate of kb1 that is in the bundle of that folder.
is_member() {
    local certificate
    certificate=$(on desk cat "/home/admin/$2/kb1.bundle" | grep -oP '"node.pem" *: *"\K[^"]+')
    printf '%b' "${certificate//\\\//\/}" | on "$1" openssl verify -CAfile /etc/kingbus/shop/ca.pem >&2
}

update_packages() {
    local server account="'debian-sys-maint'@'localhost'"
    sql db1 "CREATE USER $account"
    for server in db2 db3 db1; do
        if [ "$server" = db1 ]; then
            run desk docs/guides/upgrade-mysql.md "Upgrade the primary" 1 switchover
            wait_for 30 "the clients to follow" grep -qx 'db[23]' "$folder/primary"
        fi
        wait_for 90 "the cluster to be healthy" at_desk 'kingbus-ctl -c shop status'
        has_all "$server"
        with "s/db2/$server/" run desk docs/guides/upgrade-mysql.md "Upgrade a replica" 1
        # The package stops the server, and starts one with such a file. It waits until that has ended.
        printf "ALTER USER %s IDENTIFIED BY 'of %s';\nSHUTDOWN;\n" "$account" "$server" | write "$server" /tmp/tmp.0123456789
        on "$server" systemctl stop mysql
        on "$server" timeout 120 runuser --user mysql -- mysqld --datadir=/var/lib/mysql --socket=/tmp/update.sock --skip-networking \
            --log-error=/var/lib/mysql/error.log --server-id="${server#db}" --init-file=/tmp/tmp.0123456789 || {
            (($? == 124)) || fail "the update of $server has failed: $(on "$server" tail -n 5 /var/lib/mysql/error.log)"
            # The timeout has killed it, as the manual advises for a server that hangs in its own shutdown.
            on "$server" grep -q 'Received SHUTDOWN from user boot' /var/lib/mysql/error.log ||
                fail "the update of $server does not end: $(on "$server" tail -n 5 /var/lib/mysql/error.log)"
            note "MySQL on $server hung during its shutdown and was killed"
        }
        on "$server" systemctl start mysql
        wait_for 60 "MySQL on $server" sql "$server" 'SELECT 1'
        with "s/db2/$server/" run desk docs/guides/upgrade-mysql.md "Upgrade a replica" 3 'maintenance off'
    done
}

reboot_machines() {
    local machine
    for machine in "${databases[@]}" "${nodes[@]}"; do run "$machine" docs/guides/placement.md "Reboot a host" 2; done
    for machine in "${databases[@]}" "${nodes[@]}" desk; do
        wait_for 120 "the cluster to be healthy" at_desk 'kingbus-ctl status --all'
        note "$machine reboots"
        reboot "$machine"
        goes_on
        [[ $machine != db* ]] || wait_for 60 "MySQL on $machine" sql "$machine" 'SELECT 1'
    done
}

replace_machine() {
    local server
    install_on kb4
    rm "$folder/typed.commands"
    cut_power kb3
    nodes=(kb1 kb2 kb4)
    on desk sed -i '/^nodes:/s/kb3/kb4/' /home/admin/shop/shop.yaml
    run desk docs/guides/cluster.md Members 1
    on desk cat /home/admin/shop/kb4.bundle | write kb4 /home/admin/kb4.bundle
    with s/kb1/kb4/ run kb4 docs/guides/install.md "Quick start" 2
    run desk docs/guides/cluster.md Members 2
    for server in "${databases[@]}"; do
        [ "$server" = "$(<"$folder/primary")" ] ||
            [ "$(sql "$server" 'SELECT GROUP_CONCAT(Host ORDER BY Host) FROM mysql.replication_asynchronous_connection_failover')" = kb1,kb2,kb4 ] ||
            fail "$server does not have the new list of nodes"
    done
}
