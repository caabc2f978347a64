# Lets a server write the binlogs of the part breadth; sourced by scripts/bench.
#
# An application writes few rows a second. So the server writes each shape once, and lengthen.py repeats its transactions. The folder $shapes then has
# SHAPE/small and SHAPE/large, each with binlog files, and schema.sql.
# shellcheck shell=bash

all_shapes=(wordpress django shop compressed minimal tenants ddl wide keyless files)
small_shape_bytes=7000000 # mysqlbinlog then needs over a second for each large binlog

begin_shape() { site_sql db1 "RESET BINARY LOGS AND GTIDS"; }

# end_shape SHAPE
end_shape() {
    local written=$folder/$site-db1/data/binlog.000001 copies
    site_sql db1 "FLUSH BINARY LOGS"
    copies=$(((2 * $(scaled $small_shape_bytes) / $(stat --format=%s "$written") + 1) / 2))
    [ "$copies" -gt 0 ] || copies=1
    mkdir -p "$shapes/$1"/{small,large}
    python3 Benchmarks/breadth/lengthen.py "$written" $copies "$shapes/$1/small/binlog.000001"
    python3 Benchmarks/breadth/lengthen.py "$written" $((10 * copies)) "$shapes/$1/large/binlog.000001"
    note "$1: $copies and $((10 * copies)) copies"
}

# write_shape SHAPE STATEMENTS
write_shape() {
    begin_shape
    site_sql db1 "USE shop // $2"
    end_shape "$1"
}

# write_application SHAPE ROUNDS COMMAND…
write_application() {
    "${@:3}" install
    begin_shape
    "${@:3}" "$(scaled "$2")"
    end_shape "$1"
} >>"$folder/applications.log"

# The server itself begins a new file after each few transactions.
write_small_files() {
    local files
    begin_shape
    site_sql db1 "SET GLOBAL max_binlog_size = 4096 // CALL shop.sell($(shop_customers)) // SET GLOBAL max_binlog_size = DEFAULT // FLUSH BINARY LOGS"
    files=("$folder/$site-db1"/data/binlog.[0-9]*)
    mkdir -p "$shapes"/files/{small,large}
    cp "${files[@]:0:${#files[@]} / 11}" "$shapes/files/small"
    cp "${files[@]:0:${#files[@]} / 11 * 10}" "$shapes/files/large"
}

shop_customers() { scaled 2000; }

make_shapes() {
    local site=shapes wordpress sell tenants
    # This file is written last.
    [ ! -e "$shapes/schema.sql" ] || return 0
    say "Writing the binlogs into $shapes"
    wordpress=$(scripts/clients prepare applications)/wordpress
    [ -d "$wordpress" ] || fail "the part breadth needs WordPress, which scripts/clients cannot install" 69
    start_breadth_server
    sql_at "$(port_of db1)" <Benchmarks/breadth/shapes.sql
    site_sql db1 "CREATE DATABASE blog // CREATE DATABASE accounts // USE shop // CALL open_shop($(shop_customers)) // CALL add_wide_tables()"
    sell="CALL sell($(shop_customers))" tenants=$(scaled 1000)
    write_shape shop "$sell"
    write_shape compressed "SET binlog_transaction_compression = ON // $sell"
    write_shape wide "CALL write_wide($(scaled 200))"
    write_shape keyless "CALL log_visits($(scaled 100))"
    write_application wordpress 100 php Benchmarks/breadth/blog.php "$(port_of db1)" "$wordpress"
    write_application django 200 /usr/bin/python3 Benchmarks/breadth/accounts.py "$(port_of db1)"
    write_small_files
    write_shape ddl "CALL add_tenants($tenants)"
    write_shape tenants "CALL serve_tenants($tenants)"
    site_sql db1 "SET GLOBAL binlog_row_metadata = MINIMAL"
    write_shape minimal "$sell"
    "$home/stock/mysqldump" --host=127.0.0.1 --port="$(port_of db1)" --user=root --no-data --set-gtid-purged=OFF --databases shop \
        --result-file="$folder/schema.sql"
    mv "$folder/schema.sql" "$shapes"
    end_site
}
