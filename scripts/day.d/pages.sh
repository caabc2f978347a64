# Runs the commands of the manual as they are printed: for scripts/day.
# shellcheck shell=bash

# code PAGE: prints each line of a page's code blocks as HEADING, number of the block under it, number of the line, and text, with tabs between.
# Blocks between fences are pictures or sample output.
code() {
    awk -v OFS='\t' '
        /^```/ { fenced = !fenced }
        fenced { next }
        /^#/ { heading = $0; sub(/^#+ /, "", heading); block = 0 }
        /^    / {
            if (!inside) { inside = 1; block++; match($0, /^ +/); indent = RLENGTH }
            for (; blank > 0; blank--) print heading, block, NR - blank, ""
            print heading, block, NR, substr($0, indent + 1)
            next
        }
        /^$/ { if (inside) blank++; next }
        { inside = blank = 0 }
    ' "$1"
}

# taken PAGE HEADING [BLOCK [PATTERN]]: prints lines of a code block, those that match PATTERN, with the placeholders filled in, and notes that
# they were taken. Indented lines belong to the line before them.
taken() {
    local page=$1 heading=$2 block=${3:-1} pattern=${4:-} lines
    lines=$(code "$page" | awk -F '\t' -v heading="$heading" -v block="$block" -v pattern="$pattern" '
        $1 == heading && $2 == block {
            text = substr($0, length($1 $2 $3) + 4)
            if (text !~ /^ /) wanted = text ~ pattern
            if (wanted) print $3 "\t" text
        }')
    [ -n "$lines" ] || fail "$page has no code block $block under \"$heading\" with a line that matches: $pattern"
    cut -f 1 <<<"$lines" | sed "s|^|$page:|" >>"$folder/taken"
    lines=$(cut -f 2- <<<"$lines" | sed -E -f "$folder/placeholders")
    [[ "$lines" != *…* ]] || fail "nothing is known for the … in: $lines"
    printf '%s\n' "$lines"
}

# not_taken PAGE…: prints the lines of code that no part of the day has taken.
not_taken() {
    local page
    touch "$folder/taken"
    for page in "$@"; do
        code "$page" | awk -F '\t' -v page="$page" -v taken="$folder/taken" '
            BEGIN { while ((getline line < taken) > 0) seen[line] = 1 }
            !(page ":" $3 in seen) && $4 != "" { print page ":" $3 ": " $1 ": " substr($0, length($1 $2 $3) + 4) }'
    done
}

# at_terminal MACHINE NAME: runs lines of shell from standard input as the administrator, at a terminal. What the terminal shows goes to
# $folder/NAME.output. Questions are answered with "y" and the password in $folder/password.
at_terminal() {
    local machine=$1 output=$folder/$2.output keys=$folder/$2.keys session size answered=0 typing status=0
    { echo "export PAGER=cat; stty columns 150" && cat; } | write "$machine" "/home/admin/.$2"
    # The size of the last command's output must not be taken for that of this one.
    : >"$output"
    rm -f "$keys"
    mkfifo "$keys"
    # Opened for reading, too, so that the terminal stays open.
    exec {typing}<>"$keys"
    # Commands in the background would ignore Ctrl-C.
    on "$machine" env --default-signal=INT,QUIT runuser --login admin --command "script --quiet --return --flush --command 'bash -e .$2' /dev/null" \
        <&"$typing" >"$output" 2>&1 &
    session=$!
    echo "$session" >"$folder/$2.id"
    while kill -0 "$session" 2>/dev/null; do
        size=$(stat --format=%s "$output")
        # Programs of other makers, such as mysql, may still discard input just after their prompt.
        sleep 0.2
        [ "$size" -gt "$answered" ] || continue
        case $(head -c "$size" "$output" | tail -n 1 | tr -d '\0') in
            *'[y/N] ' | *'[Y/n] ') echo y >&"$typing" ;;
            *[Pp]assword*': ' | 'Repeat the password: ') tee -a "$folder/typed.secrets" <"$folder/password" >&"$typing" ;;
            *) continue ;;
        esac
        answered=$size
    done
    exec {typing}>&-
    wait "$session" || status=$?
    return "$status"
}

# run MACHINE PAGE HEADING [BLOCK [PATTERN]]: runs commands of a page as the administrator, and leaves what they print in $output. Commands that
# build programs are left out.
run() {
    local machine=$1 commands
    shift
    commands=$(taken "$@")
    run_lines "$machine" "$(grep -vE '^(scripts/|swift |docker )' <<<"$commands")"
    echo "$output" >>"$(printed_file "$1" "$2")"
}

# run_lines MACHINE COMMANDS: the variable "expected" can have a pattern for other exit codes than 0.
run_lines() {
    local status=0
    note "$1\$ ${2//$'\n'/$'\n'"  $1> "}"
    echo "$2" >>"$folder/typed.commands"
    at_terminal "$1" terminal <<<"$2" || status=$?
    # Without colours, and without lines that the terminal has written over.
    output=$(sed -E 's/\x1b\[[0-9;?]*[A-Za-z]//g; s/\r+$//; s/.*\r//' "$folder/terminal.output")
    show_output
    # shellcheck disable=SC2053 # it is a pattern
    [[ $status == ${expected:-0} ]] || fail "the commands on $1 ended with exit code $status"
}

# show_output: prints what the last command printed, indented.
# shellcheck disable=SC2001 # bash's own substitution needs minutes for a megabyte
show_output() { sed 's/^/      /' <<<"$output"; }

# run_sql MACHINE PAGE HEADING [BLOCK [PATTERN]]: runs SQL statements of a page as MySQL's administrator on that machine.
run_sql() {
    local machine=$1 statements
    shift
    statements=$(taken "$@")
    run_statements "$machine" "$statements"
}

# run_statements MACHINE STATEMENTS
run_statements() {
    note "$1 mysql> ${2//$'\n'/$'\n'"  $1     -> "}"
    output=$(sql "$1" "$2") || fail "a statement failed on $1"
    show_output
}

# open_terminal MACHINE NAME PAGE HEADING [BLOCK [PATTERN]]: like run, for a command that runs until close_terminal NAME.
open_terminal() {
    local machine=$1 name=$2 commands
    shift 2
    commands=$(taken "$@")
    note "$machine\$ ${commands//$'\n'/$'\n'"  $machine> "}"
    rm -f "$folder/$name.id"
    at_terminal "$machine" "$name" <<<"$commands" &
    wait_for 10 "a terminal on $machine" test -s "$folder/$name.id"
}

# close_terminal NAME: types Ctrl-C, and waits until the command has ended.
close_terminal() {
    printf '\003' >"$folder/$1.keys"
    wait_for 30 "the command in terminal $1 to end" has_ended "$(<"$folder/$1.id")"
}

has_ended() { ! kill -0 "$1" 2>/dev/null; }

# with EXPRESSIONS COMMAND…: changes what the command takes from pages, with expressions of sed.
with() {
    local before
    before=$(<"$folder/placeholders")
    printf '%s\n' "$1" "$before" >"$folder/placeholders"
    shift
    "$@"
    echo "$before" >"$folder/placeholders"
}

# sentence PAGE COMMAND: prints a command that stands in a sentence or table of a page.
sentence() {
    local page
    page=$(tr '\n' ' ' <"$1")
    [[ "$page" == *"\`$2\`"* ]] || fail "$1 does not have the command: $2"
    sed -E -f "$folder/placeholders" <<<"$2"
}

# inline MACHINE PAGE COMMAND: like run, for such a command.
inline() {
    local command
    command=$(sentence "$2" "$3")
    run_lines "$1" "$command"
}

# inline_sql MACHINE PAGE STATEMENTS: like run_sql, for such statements.
inline_sql() {
    local statements
    statements=$(sentence "$2" "$3")
    run_statements "$1" "$statements"
}

# prints PATTERN: checks what the last command printed.
prints() { grep -qE -- "$1" <<<"$output" || fail "this was not printed: $1"; }
