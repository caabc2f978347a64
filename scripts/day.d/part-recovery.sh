# The part of scripts/day for docs/guides/pitr.md and the end of docs/guides/recovery.md.
# shellcheck shell=bash

# The data directory that the part "purged" leaves on kb4 is the backup of a replica.
recovery_part() {
    local primary time drop names
    primary=$(<"$folder/primary")
    say "Get a dropped table back"
    on kb4 sh -c 'rm /var/lib/mysql/auto.cnf; systemctl start mysql'
    wait_for 60 "MySQL on kb4" sql kb4 'SELECT 1'
    sql kb4 'STOP REPLICA; RESET REPLICA ALL'
    sql "$primary" "CREATE TABLE shop.coupons (id INT PRIMARY KEY); INSERT INTO shop.coupons VALUES (1), (2), (3)"
    time=$(sql "$primary" "SELECT REPLACE(UTC_TIMESTAMP(6), ' ', 'T')")
    goes_on
    drop=$(sql "$primary" "DROP TABLE shop.coupons; SHOW BINLOG EVENTS IN '$(
        sql "$primary" 'SHOW BINARY LOG STATUS' | cut -f 1
    )'" | grep -B 1 'DROP TABLE .*coupons' | grep -oE '[0-9a-f-]{36}:[0-9]+')
    goes_on
    names="s/db9/kb4/; s/db1/$primary/; s/14:05/${time}Z/; s/UUID:8123/$drop/"
    with "$names" run desk docs/guides/pitr.md "Roll the backup forward" 1
    prints 'Nothing was changed'
    with "$names" run desk docs/guides/pitr.md "Roll the backup forward" 2
    with "$names" run desk docs/guides/pitr.md "Roll the backup forward" 3
    prints 'is at the end of the cluster log'
    with "$names" run desk docs/guides/recovery.md "Use a spare server"
    [ "$(sql "$primary" 'SELECT COUNT(*) FROM shop_restored.coupons')" -eq 3 ] || fail "the table is not back"
    on kb4 systemctl stop mysql
    check
}
