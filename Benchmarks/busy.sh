# Shows that a machine which is only slow causes no failover; sourced by scripts/bench.
# shellcheck shell=bash

busy_processes=50
busy_seconds=600

compute_beside() {
    local id ids=()
    for ((id = 0; id < busy_processes; id++)); do
        (while :; do :; done) &
        ids+=("$!")
    done
    pause "$busy_seconds"
    kill -KILL "${ids[@]}"
    for id in "${ids[@]}"; do wait "$id" 2>/dev/null || true; done
}

measure_busy() {
    local site=busy side=today before
    say "A client commits for $busy_seconds s beside $busy_processes processes that compute"
    prepare_programs kingbus-ctl steady-writer
    start_site_servers
    create_pause_tables
    adopt_site
    start_site_proxy
    before=$(primary_epoch)
    measure_pause busy compute_beside
    wait_for_health
    record today.busy.failovers $(($(primary_epoch) - before))
    end_site
}

print_busy() {
    heading "Beside $busy_processes processes that compute, for $busy_seconds s"
    row "longest pause of a client, s" pause.busy.seconds
    row "failovers" busy.failovers
}

busy_aims() { aim "failovers beside $busy_processes processes that compute" "$(value today.busy.failovers)" at_most 0; }
