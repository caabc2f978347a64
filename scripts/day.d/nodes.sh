# Installs nodes and checks the cluster, for scripts/day.
# shellcheck shell=bash

send_package() { write "$1" "/home/admin/${package##*/}" <"$package"; }

# install_on MACHINE…: installs the package as the manual says.
install_on() {
    local machine
    for machine in "$@"; do
        send_package "$machine"
        run "$machine" docs/guides/install.md Install 1
    done
}

# join NUMBER MACHINE: lets a node with an empty data directory join the cluster of the node on MACHINE.
join() {
    local options
    options=$(taken docs/reference/by-hand.md Members 2 | sed -z "s/kb1/$2/; s/kb4/kb$1/; s/\\n$//; s/\\n/\\\\n/g")
    with "s/^n=1 .*/n=$1/
s|^initial-cluster: .*|$options|" run "kb$1" docs/reference/by-hand.md "Three nodes" 2
    wait_for 60 "n$1 to serve" serves "kb$1"
}

# status_on MACHINE: what its administrator sees.
status_on() { on "$1" runuser --login admin --command 'kingbus-ctl status'; }
# reports MACHINE TEXT: whether it has a text. The exit code of the command can mean that something needs attention.
reports() { [[ "$(status_on "$1")" == *"$2"* ]]; }
cluster_status() { status_on desk; }
is_healthy() { status_on "${1:-desk}" | tail -n 1 | grep -qx healthy; }

# serves MACHINE: whether its node serves replicas.
serves() { on "$1" sh -c 'curl --silent --fail --insecure https://127.0.0.1:8707/readyz || curl --silent --fail http://127.0.0.1:8707/readyz'; }

# check: nothing was lost, nobody has touched the replicas, clients can write, and the cluster is healthy.
check() {
    wait_for 60 "the cluster to be healthy" is_healthy
    goes_on
    check_replicas
}
