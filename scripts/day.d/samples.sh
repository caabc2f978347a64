# Compares the manual's sample output with what the commands above it have printed: for scripts/day.
# shellcheck shell=bash

# printed_file PAGE HEADING: prints the name of the file with the output of all commands that were run from that section.
printed_file() { echo "$folder/printed.${1##*/}.${2//[^A-Za-z0-9]/-}"; }

# samples PAGE: prints each line of a page's sample output as HEADING, number of the line, and text, with tabs between.
samples() {
    awk -v OFS='\t' '
        /^```/ { fenced = !fenced; sample = $0 == "```text"; next }
        sample && NF { print heading, NR, $0 }
        !fenced && /^#/ { heading = $0; sub(/^#+ /, "", heading) }
    ' "$1"
}

# masked: joins the lines of standard input, without what differs from run to run: UUIDs, numbers, and the widths of columns.
masked() { sed -E 's/[0-9a-f]{8}-[0-9a-f-]{27}/UUID/g; s/[0-9]([0-9.-]*[0-9])?/0/g' | tr -s ' \t\n' ' '; }

# wrong_samples PAGE…: prints the lines of samples that no command of their section has printed. A sample can leave out text with "…".
# Sections from which the day has run nothing are left out.
wrong_samples() {
    local page heading line text file printed piece
    for page in "$@"; do
        while IFS=$'\t' read -r heading line text; do
            file=$(printed_file "$page" "$heading")
            [ -e "$file" ] || continue
            # The cluster that is set up by hand has the nodes n1 to n3.
            printed=" $(sed -E 's/\bn([0-9])\b/kb\1/g' "$file" | masked)"
            while read -r piece; do
                [[ $printed == *"$piece"* ]] || echo "$page:$line: $text"
            done < <(printf '%s\n' "$(masked <<<"$text")" | sed 's/…/\n/g') | uniq
        done < <(samples "$page")
    done
}
