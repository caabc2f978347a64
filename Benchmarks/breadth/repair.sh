# The works that undo an accident at a server; sourced by scripts/bench. The baseline is the accident, and the rows must be as before it.
# shellcheck shell=bash

repair_releases=(8.0 8.4 9.7)

no_key="ALTER TABLE items DROP PRIMARY KEY"
with_trigger="ALTER TABLE items MODIFY changed TIMESTAMP NULL ON UPDATE CURRENT_TIMESTAMP // CREATE TRIGGER log_price AFTER UPDATE ON items
    FOR EACH ROW IF NEW.price <> OLD.price THEN INSERT INTO price_log (item, price) VALUES (NEW.id, NEW.price); END IF"

# Each has a title, the ways to undo it, the rows of the small table, what happens before it, the accident, and what happens after it. ROWS stands for
# the number of rows. The first list runs on each release, and the second on the newest.
update_accidents=(
    "UPDATE|repair|3000||UPDATE items SET price = 0|"
    "UPDATE, no key|repair|3000|$no_key|UPDATE items SET price = 0|"
    "UPDATE, a trigger, ON UPDATE and a client|beside_client|3000|$with_trigger|UPDATE items SET price = 0|"
)
other_accidents=(
    "UPDATE of DOUBLE and JSON|repair|3000||UPDATE items SET weight = 0, details = JSON_OBJECT()|"
    "UPDATE of the key|repair|3000||UPDATE items SET id = -id|"
    "UPDATE before an ALTER|repair|3000||UPDATE items SET price = 0|ALTER TABLE items ADD colour VARCHAR(20) AFTER name"
    "UPDATE of one row at a time|repair whole_rows sql|500||CALL zero_each_price(ROWS)|"
    "UPDATE of two columns|whole_rows sql|1000||UPDATE items SET price = 0, note = ''|"
    "DELETE|repair sql|3000||DELETE FROM items|"
    "DELETE, no key|repair sql|3000|$no_key|DELETE FROM items|"
    "INSERT|repair sql|3000||INSERT INTO items SELECT -id, name, price, stock, weight, details, note, changed FROM items|"
    "INSERT, no key|repair sql|200|$no_key|INSERT INTO items SELECT -id, name, price, stock, weight, details, note, changed FROM items|"
)

# store_sql STATEMENTS: they may be empty.
store_sql() { sql_at "$(port_of db1)" --database=store --execute="DO 0 // $1"; }

# The ways. Each undoes $selection, for the accident $title.

undo_by_repair() {
    time_work "--verify: $title" "accident: $title" "$programs/flashback" --verify "$(url_of db1)" "${selection[@]}" "$(url_of db1)"
    time_work "--repair: $title" "accident: $title" "$programs/flashback" --repair "$(url_of db1)" --yes "${selection[@]}"
}

undo_by_whole_rows() {
    time_work "--whole-rows: $title" "accident: $title" "$programs/flashback" --repair "$(url_of db1)" --whole-rows --yes "${selection[@]}"
}

undo_by_sql() {
    time_work "SQL into mysql: $title" "accident: $title" bash -o pipefail -c "\"\$@\" | $(client_of db1)" - \
        "$programs/flashback" --schema "$(url_of db1)" "${selection[@]}" "$(url_of db1)"
}

has_sold() { [ "$(store_sql "SELECT sold FROM till")" -gt 0 ]; }

undo_by_beside_client() {
    local client
    store_sql "UPDATE till SET is_open = TRUE"
    store_sql "CALL sell($rows)" &
    client=$!
    wait_for_process $client 60 "the first sale" has_sold
    time_work "--repair: $title" "accident: $title" "$programs/flashback" --repair "$(url_of db1)" --yes "${selection[@]}"
    store_sql "UPDATE till SET is_open = FALSE"
    wait $client || fail "$work, $size: the client has failed"
}

# time_accident LINE
time_accident() {
    local title ways way rows before accident after sum executed selection
    IFS='|' read -r title ways rows before accident after <<<"${1//$'\n'/ }"
    title+=", $release" rows=$(sized "$rows")
    for way in $ways; do
        # A new file for each accident, so that no work reads the earlier ones.
        store_sql "CALL stock_up($rows) // ${before:+$before //} FLUSH BINARY LOGS"
        sum=$(store_sql "CALL sum_items()") executed=$(store_sql "SELECT @@gtid_executed")
        time_work "accident: $title" '' sh -c "$(client_of db1) store --execute=\"\$0\"" "${accident/ROWS/$rows}"
        [ "$(store_sql "CALL sum_items()")" != "$sum" ] || fail "$work has changed nothing"
        selection=(--gtid "$(store_sql "SELECT GTID_SUBTRACT(@@gtid_executed, '$executed')")")
        store_sql "$after"
        "undo_by_$way"
        expect "$(store_sql "CALL sum_items()")" "$sum"
    done
}

# The same file of one small accident, while the server has few and many other tables.
time_schema_of_many_tables() {
    local run file title="--schema URL among many tables"
    sql_at "$(port_of db1)" <Benchmarks/breadth/shapes.sql
    for size in small large; do
        site_sql db1 "CALL shop.add_tenants($(sized 40))"
        file=$(store_sql "CALL stock_up(100) // FLUSH BINARY LOGS // DELETE FROM items // SHOW BINARY LOG STATUS // FLUSH BINARY LOGS" | cut -f 1)
        for ((run = 1; run <= runs; run++)); do
            time_work "no --schema" '' "$programs/flashback" "$folder/$site-db1/data/$file"
            time_work "$title" "no --schema" "$programs/flashback" --schema "$(url_of db1)" --table store.items "$folder/$site-db1/data/$file"
            expect "$(count_undone_rows)" 100
        done
    done
}

measure_repair_works() {
    local site=repair home release run line accidents watched=''
    say "Undoing accidents"
    for release in "${repair_releases[@]}"; do
        home=$(scripts/mysql-server prepare "$release") || {
            note "MySQL $release is left out, because it cannot be installed."
            continue
        }
        start_breadth_server
        watched=$server_pid accidents=("${update_accidents[@]}")
        [ "$release" != "${repair_releases[-1]}" ] || accidents+=("${other_accidents[@]}")
        sql_at "$(port_of db1)" <Benchmarks/breadth/repair.sql
        for ((run = 1; run <= runs; run++)); do
            for line in "${accidents[@]}"; do
                for size in small large; do time_accident "$line"; done
            done
        done
        [ "$release" != "${repair_releases[-1]}" ] || watched='' time_schema_of_many_tables
        end_site
    done
}
