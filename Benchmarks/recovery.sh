# Measures a point-in-time recovery; sourced by scripts/bench.
# shellcheck shell=bash

recovered_commits=20000 # between the backup and the cut

# restore_backup SYNCS: gives the spare server the data and the GTID of the backup. With SYNCS 1 its commits wait for the disk, with 0 they do not.
restore_backup() {
    sql_at "$spare_port" --execute="RESET PERSIST // SET GLOBAL read_only = OFF, sync_binlog = $1, innodb_flush_log_at_trx_commit = $((2 - $1)) //
        SET sql_log_bin = 0 // TRUNCATE bench.small // RESET BINARY LOGS AND GTIDS // SET GLOBAL gtid_purged = '$source_uuid:1'"
    sync --file-system "$folder"
}

recover_by_pipe() {
    "$home/bin/mysqlbinlog" --include-gtids="$source_uuid:2-$last_number" "$folder"/recovered-primary/data/binlog.[0-9]* |
        "$home/bin/mysql" --host=127.0.0.1 --port="$spare_port" --user=root --ssl-mode=DISABLED --binary-mode
}

recover_by_pitr() {
    KINGBUS_REPLICA_PASSWORD='' "$programs/kingbus-ctl" pitr "mysql://root@127.0.0.1:$spare_port" --admin "http://127.0.0.1:$admin_port" \
        --replica-user bench --before "$source_uuid:$((last_number + 1))" --run >"$folder/pitr.log" 2>&1 </dev/null
}

# time_recovery pipe|pitr SYNCS
time_recovery() {
    local start seconds found key=today.recovery.$2.seconds
    [ "$1" = pitr ] || key=pipe.recovery.$2.seconds
    restore_backup "$2"
    start=$EPOCHREALTIME
    "recover_by_$1"
    seconds=$(seconds_between "$start" "$EPOCHREALTIME")
    check_settings "recovered server, syncs $2" "$spare_port" version "sync_binlog=$2" "innodb_flush_log_at_trx_commit=$((2 - $2))"
    found=$(sql_at "$spare_port" --execute="CHECKSUM TABLE bench.small // SELECT @@GLOBAL.gtid_executed")
    [ "$found" = "$at_cut" ] || fail "$1 has not brought the server to the cut: it has $found, and the primary had $at_cut"
    record "$key" "$seconds"
    note "$1, syncs $2: $seconds s"
}

# This part has its own servers, of MySQL 8.4. The variables home and primary_port name them while it runs.
measure_recovery() {
    local home primary_port=$recovered_port primary_pid spare_pid side=today source_uuid last_number at_cut executed run syncs way ways
    say "A point-in-time recovery of $recovered_commits transactions"
    home=$(scripts/mysql-server prepare 8.4) || {
        note "It is left out, because MySQL 8.4 cannot be installed."
        return 0
    }
    prepare_programs kingbus-ctl
    start_server recovered-primary "$primary_port" 3 --innodb-flush-log-at-trx-commit=0
    primary_pid=$server_pid
    start_server spare "$spare_port" 4
    spare_pid=$server_pid
    prepare_replica "$primary_pid" "$primary_port"
    prepare_replica "$spare_pid" "$spare_port"
    source_uuid=$(sql --execute="SELECT @@server_uuid") last_number=$((recovered_commits + 1))
    # The first transaction is in the backup, and the last one is the accident.
    at_cut=$(sql --database=bench --execute="TRUNCATE small // CALL write_single($recovered_commits) //
        CHECKSUM TABLE bench.small // SELECT @@GLOBAL.gtid_executed // DROP TABLE small")
    executed=$(sql --execute="SELECT @@GLOBAL.gtid_executed")
    pull_by_node
    for ((run = 1; run <= runs; run++)); do
        ways=(pipe pitr)
        ((run % 2)) || ways=(pitr pipe)
        for syncs in 1 0; do
            for way in "${ways[@]}"; do time_recovery "$way" "$syncs"; done
        done
    done
    end_node
    end_process KILL "$primary_pid"
    end_process KILL "$spare_pid"
}

print_recovery() {
    heading "Point-in-time recovery on MySQL 8.4. Other: mysqlbinlog | mysql"
    row "$recovered_commits transactions of one row, with syncs, seconds" recovery.1.seconds pipe.recovery.1.seconds
    row "  without syncs" recovery.0.seconds pipe.recovery.0.seconds
    echo "
The time of kingbus-ctl pitr --run includes its checks. Both ways begin with the same server and settings, and must give the primary's rows
and GTIDs. While pitr runs, it has 8 workers and innodb_log_writer_threads=OFF."
}
