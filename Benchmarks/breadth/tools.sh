# The works of binlog-inspect and flashback on files; sourced by scripts/bench. The output of mysqlbinlog -vv says what they must find.
# shellcheck shell=bash

# Each runs on each shape: the command, the function that counts in its output, and what that must equal.
shape_works=(
    "binlog-inspect --format text|count_images|images"
    "binlog-inspect --format json|count_json_rows|rows"
    "binlog-inspect --format sql|count_begins|row_transactions"
    "binlog-inspect --format csv|count_csv_transactions|transactions"
    "binlog-inspect --format transactions|count_listed_rows|rows"
    "binlog-inspect --format summary|count_summary_rows|rows"
    "binlog-inspect --format summary --verify|count_summary_rows|rows"
    "flashback|count_undone_rows|rows"
    "flashback --check|count_reversible|row_transactions"
    "flashback --output binlog --trust-values|count_binlog_rows|rows"
)

count_images() { count_lines '^ +[-+] [^ ]+='; }
count_json_rows() { count_lines '"type":"(insert|update|delete)"'; }
count_begins() { count_lines '^BEGIN;?$'; }
count_csv_transactions() { LC_ALL=C grep --text '^20..-..-..T' "$folder/output" | cut -d , -f 2 | uniq | wc -l; }
count_listed_rows() { awk '!/^#/ { rows += $4 } END { print rows }' "$folder/output"; }
count_summary_rows() { awk 'NF == 6 && $1 == $2 + $3 + $4 { rows += $1 } END { print rows }' "${1:-$folder/output}"; }
count_undone_rows() { LC_ALL=C grep --text --only-matching 'undone above: [0-9]*' "$folder/output" | awk '{ rows += $3 } END { print rows }'; }
count_reversible() { awk '$1 == "reversible:" { print $2 }' "$folder/output"; }
count_binlog_rows() { count_summary_rows <("$programs/binlog-inspect" --format summary "$folder/output" 2>>"$folder/work.log"); }

# time_mysqlbinlog TITLE ARGUMENT…: sets $baseline and $wanted.
time_mysqlbinlog() {
    baseline="mysqlbinlog -vv: $1"
    time_work "$baseline" '' "$home/bin/mysqlbinlog" -vv --base64-output=decode-rows "${@:2}"
    wanted[rows]=$(count_lines '^### (INSERT|UPDATE|DELETE) ') wanted[images]=$(count_lines '^### (SET|WHERE)$')
    wanted[transactions]=$(count_lines "^SET @@SESSION.GTID_NEXT= '.*:") wanted[row_transactions]=$(count_begins)
}

# time_shape SHAPE
time_shape() {
    local files=("$shapes/$1/$size"/*) line command counter unit invocation
    time_mysqlbinlog "$1" "${files[@]}"
    [ "$1" != shop ] || time_filters
    for line in "${shape_works[@]}"; do
        IFS='|' read -r command counter unit <<<"$line"
        read -r -a invocation <<<"$command"
        [ "$1" != minimal ] || invocation+=(--schema "$shapes/schema.sql")
        [[ $1 != ddl || $command != flashback* ]] || invocation+=(--table shop.migrations)
        time_work "$command: $1" "$baseline" "$programs/${invocation[0]}" "${invocation[@]:1}" "${files[@]}"
        expect "$($counter)" "${wanted[$unit]}"
    done
    [ "$1" != tenants ] || time_table_filters
}

# time_filter TITLE BASELINE ROWS OPTION…: both tools must select this many rows of $files.
time_filter() {
    time_work "binlog-inspect $1" "${2/#--/binlog-inspect --}" "$programs/binlog-inspect" --format json "${@:4}" "${files[@]}"
    expect "$(count_json_rows)" "$3"
    time_work "flashback $1" "${2/#--/flashback --}" "$programs/flashback" "${@:4}" "${files[@]}"
    expect "$(count_undone_rows)" "$3"
}

# Each filter of customers selects those with an even id. It follows mysqlbinlog, whose output it reads.
time_filters() {
    local customers even one server integers="--where with a list of integers" table=(--table shop.customers)
    customers=$(LC_ALL=C grep --text --only-matching 'customer[0-9]*@' "$folder/output" | sort --unique | wc -l)
    one=$(($(count_lines '^### UPDATE .shop...customers.') / customers)) even=$((one * (customers / 2)))
    server=$(grep --text --max-count=1 --only-matching --extended-regexp '[0-9a-f-]{36}:' "$folder/output")
    time_filter "$integers" "$baseline" $even "${table[@]}" --where "id IN ($(seq -s , 2 2 "$customers"))"
    time_filter "--where with a list of texts" "$integers" $even "${table[@]}" \
        --where "email IN ($(seq -s , -f "'customer%g@example.com'" 2 2 "$customers"))"
    time_filter "--where with a list of DECIMALs" "$integers" $even "${table[@]}" --where "spent IN ($(seq -s , 2.74 2.74 $((customers * 137 / 100 + 1))))"
    time_filter "--where with many ORs" "$baseline" $even "${table[@]}" --where "$(seq -s ' OR ' -f 'id=%g' 2 2 "$customers")"
    time_filter "--where with LIKE" "$baseline" $((one * (customers / 10))) "${table[@]}" --where "email LIKE '%0@example.com'"
    time_filter "--changed" "$baseline" $((one * customers)) "${table[@]}" --changed spent
    seq -f "$server%.0f" 10 10 "${wanted[transactions]}" >"$folder/gtids"
    time_filter "--gtid @FILE with each tenth transaction" "$baseline" $((wanted[transactions] / 10)) --gtid "@$folder/gtids"
    time_work "binlog-inspect --history" "$baseline" "$programs/binlog-inspect" --history shop.customers --where id=2 "${files[@]}"
    expect "$(count_lines ' update shop.customers ')" $one
    time_work "binlog-inspect --redact" "$baseline" "$programs/binlog-inspect" --format json --redact email,address "${files[@]}"
    expect "$(count_json_rows) $(count_lines 'example.com|Mill Lane')" "${wanted[rows]} 0"
}

# Each table of the tenants has the same number of rows.
time_table_filters() {
    local tenants each
    tenants=$("$programs/binlog-inspect" --format summary "${files[@]}" | grep --count '\.stock$')
    each=$((wanted[rows] / tenants / 5))
    time_filter "--table with one name: tenants" "$baseline" $each --table tenant1.orders
    time_filter "--table with a list: tenants" "$baseline" $((each * (tenants / 10))) --table "$(seq -s , -f tenant%g.orders 10 10 "$tenants")"
    time_filter "--table with a wildcard: tenants" "$baseline" $((each * tenants)) --table 'tenant*.orders'
}

measure_tools_works() {
    local shapes=${shapes:-$folder/shapes} run shape baseline
    local -A wanted=()
    make_shapes
    say "binlog-inspect and flashback on ${#all_shapes[@]} shapes of binlogs"
    for ((run = 1; run <= runs; run++)); do
        for shape in "${all_shapes[@]}"; do
            for size in small large; do time_shape "$shape"; done
        done
    done
}
