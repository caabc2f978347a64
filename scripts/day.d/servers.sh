# MySQL servers and their traffic, for scripts/day.
# shellcheck shell=bash

# prepare_mysql: gives all machines MySQL's programs and a service for the server.
prepare_mysql() {
    local program
    case $mysql_home in
        *-sid) mysql_folders=("$mysql_home" "$cache/mysql-sid") ;;
        *-conda) mysql_folders=("$mysql_home" "$cache/conda-mysql-$(<"$folder/release")") ;;
        *) fail "the machines cannot use the MySQL of this machine, only the one that scripts/mysql-server unpacks" 69 ;;
    esac
    mkdir -p "$shared/usr/local/bin" "$shared/etc/systemd/system"
    for program in mysqld mysql mysqlbinlog mysqladmin; do
        cp "$mysql_home/bin/$program" "$shared/usr/local/bin/"
    done
    sed 's/mysqlbinlog/mysqldump/' "$mysql_home/bin/mysqlbinlog" >"$shared/usr/local/bin/mysqldump"
    chmod +x "$shared/usr/local/bin/mysqldump"
    # The programs read this file.
    grep -vE '^(bind_address|socket)' scripts/mysql-server.cnf >"$shared/usr/local/server.cnf"
    printf '\n[client]\nuser = root\nsocket = /run/mysqld/mysqld.sock\n' >>"$shared/usr/local/server.cnf"
    cat >"$shared/etc/systemd/system/mysql.service" <<'END'
[Service]
User=mysql
RuntimeDirectory=mysqld
# CLONE INSTANCE restarts the server in this way.
Environment=MYSQLD_PARENT_PID=1
RestartForceExitStatus=16
ExecStart=/bin/sh -c 'exec mysqld --datadir=/var/lib/mysql --socket=/run/mysqld/mysqld.sock --log-error=/var/lib/mysql/error.log \
    --innodb-buffer-pool-size=32M --server-id=$(hostname | tr -dc 0-9)'

[Install]
WantedBy=multi-user.target
END
}

# start_database MACHINE: starts an empty MySQL server. Its administrator can log in from everywhere.
start_database() {
    # shellcheck disable=SC2016 # expanded on the machine
    on "$1" sh -euc '
        useradd --system --home-dir /var/lib/mysql --shell /usr/sbin/nologin mysql
        cp -r --sparse=always "$1/template" /var/lib/mysql
        chown -R mysql: /var/lib/mysql
        systemctl enable --now --quiet mysql' - "$mysql_home"
    wait_for 60 "MySQL on $1" sql "$1" 'SELECT 1'
    sql "$1" "SET sql_log_bin = 0; CREATE USER root@'%' IDENTIFIED BY 'up'; GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION"
}

# sql MACHINE STATEMENTS: runs them as MySQL's administrator.
sql() { on "$1" mysql --batch --skip-column-names <<<"$2"; }

# start_traffic: creates a table, and starts a client that writes rows.
start_traffic() {
    sql db1 "CREATE USER app; CREATE DATABASE shop; GRANT ALL ON shop.* TO app; CREATE TABLE shop.orders (id INT PRIMARY KEY, item TEXT)"
    touch "$folder/writing" "$folder/told" "$folder/entrance"
    write_rows &
    wait_for 30 "the first rows" has_told 5
}

# write_rows: writes rows at the primary, whose name is in the file "primary", until the file "writing" is removed. The file "told" gets the ids of
# those that the primary has reported as committed. The variable "answer_seconds" can say when the client gives a silent server up.
# The file "entrance" can have options for another address.
write_rows() {
    local row=0 answer to from session entrance
    trap '' PIPE
    while [ -e "$folder/writing" ]; do
        read -r -a entrance <"$folder/entrance" || true
        coproc client { on desk mysql --host="$(<"$folder/primary")" "${entrance[@]}" --user=app --batch --skip-column-names --unbuffered; } 2>/dev/null
        # shellcheck disable=SC2154 # coproc sets it
        session=$client_PID
        exec {to}>&"${client[1]}" {from}<&"${client[0]}"
        while [ -e "$folder/writing" ]; do
            row=$((row + 1))
            echo "INSERT INTO shop.orders VALUES ($row, REPEAT('$row ', 9000)); SELECT $row;" >&"$to" || break
            read -r -t "${answer_seconds:-60}" answer <&"$from" || break
            echo "$answer" >>"$folder/told"
            sleep 0.1
        done 2>/dev/null
        exec {to}>&- {from}<&-
        kill "$session" 2>/dev/null || true
        wait "$session" || sleep 0.2
    done
}

end_traffic() {
    rm "$folder/writing"
    # The last row may still wait for its commit.
    sleep 1
}

has_told() { [ "$(wc -l <"$folder/told")" -ge "$1" ]; }

# goes_on: waits for some more rows, which shows that clients can write.
goes_on() { wait_for 90 "clients to write again" has_told $(($(wc -l <"$folder/told") + 5)); }

# has_all MACHINE: waits until a server has all transactions that the primary had when this was called.
has_all() {
    local executed
    executed=$(sql "$(<"$folder/primary")" "SELECT REPLACE(@@GLOBAL.gtid_executed, '\n', '')")
    [ "$(sql "$1" "SELECT WAIT_FOR_EXECUTED_GTID_SET('$executed', 60)")" = 0 ] || fail "$1 does not get everything: $(
        on "$1" mysql --vertical --execute='SHOW REPLICA STATUS' | grep -E 'Running:|_Error:'
    )"
}

# changes_of MACHINE: how often somebody has changed, started or stopped the server's replication.
changes_of() {
    sql "$1" "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_change_replication_source', 'Com_replica_start', 'Com_replica_stop')"
}

# leave_alone MACHINE…: from now on, nobody may touch the replication of these servers.
leave_alone() {
    local replica
    for replica in "$@"; do changes_of "$replica" >"$folder/$replica.changes"; done
}

# check_replicas: checks that all replicas get what the primary has, and were left alone.
check_replicas() {
    local replica
    for replica in "${replicas[@]}"; do
        has_all "$replica"
        [ "$(changes_of "$replica")" = "$(<"$folder/$replica.changes")" ] || fail "somebody has touched the replication of $replica"
    done
}

# compare_servers: every server must have every row that a client was told about, and the same rows as the primary.
compare_servers() {
    local server sums='' told
    told=$(paste -s -d , "$folder/told")
    for server in "$(<"$folder/primary")" "${replicas[@]}"; do
        has_all "$server"
        [ "$(sql "$server" "SELECT COUNT(*) FROM shop.orders WHERE id IN ($told)")" -eq "$(wc -l <"$folder/told")" ] ||
            fail "$server lacks rows that a client was told about"
        sums+="$(sql "$server" 'CHECKSUM TABLE shop.orders')"$'\n'
    done
    [ "$(sort -u <<<"${sums%$'\n'}" | wc -l)" -eq 1 ] || fail "the servers have different rows: $sums"
    note "${#replicas[@]} replicas have the primary's rows, and with them all $(wc -l <"$folder/told") that a client was told about."
}
