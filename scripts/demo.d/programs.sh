# Finds or builds the programs for scripts/demo, which sources this file after lib.sh.
# shellcheck shell=bash

# shellcheck source=scripts/build.sh
. scripts/build.sh

# Prints the folder of the installed programs. Fails if there are none, or if they are of another release than this checkout.
installed_programs() {
    local version name path folder
    version=$(sed -n 's/.*kingbusVersion = "\(.*\)"/\1/p' Sources/Common/Version.swift)
    path=$(command -v kingbus-node) || return 1
    folder=$(cd "${path%/*}" && pwd)
    for name in "${demo_programs[@]}"; do
        [ "$("$folder/$name" --version 2>/dev/null)" = "$version" ] || return 1
    done
    echo "$folder"
}

# The counter of swift build counts a whole module like one file of C, and nearly reaches its end after a third of the time. So progress is
# measured in object files. These are the number of them that the other packages have, and the processor time for each on the machine of docs/internals/measured.md.
package_objects=1550
milliseconds_per_object=300

# The nodes run flashback after a failover.
demo_programs=(kingbus-node kingbus-ctl flashback)

all_objects() { echo $((package_objects + $(find Sources -name '*.swift' | grep -cv /binlog-inspect/))); }

# The folder may not exist yet, and the build removes folders while find reads them.
built_objects() { { find "$1" -path '*/debug/*' -name '*.o' 2>/dev/null || true; } | wc -l; }

minutes() { echo "$((($1 + 59) / 60))"; }

# Prints how long the build will take.
build_estimate() {
    local cores seconds
    if [ -x "$cache/build/debug/kingbus-node" ]; then
        echo "seconds, or some minutes if sources have changed since the last build"
        return
    fi
    cores=$(nproc)
    # The modules depend on each other, so more than four cores hardly help. SwiftPM needs a minute before it begins.
    seconds=$((60 + ($(all_objects) - $(built_objects "$cache/build")) * milliseconds_per_object / 1000 / (cores < 4 ? cores : 4)))
    echo "about $(minutes "$seconds") minutes with $cores cores, and up to twice as long on a slow or busy machine"
}

# report_progress ID: prints a line every 20 seconds, until the process of the build ends.
report_progress() {
    local start=$SECONDS next=$((SECONDS + 20)) all before now compiling='' line
    all=$(all_objects) before=$(built_objects "$scratch")
    while kill -0 "$1" 2>/dev/null; do
        sleep 1
        if [ -z "$compiling" ] && grep -q '^Building for' "$scratch.log"; then compiling=$SECONDS; fi
        ((SECONDS >= next)) || continue
        next=$((next + 20)) now=$(built_objects "$scratch")
        if [ -z "$compiling" ]; then
            line="fetching the other packages"
        elif ((before >= all)); then
            line="compiling what has changed"
        else
            line="$((now < all ? 100 * now / all : 99)) % compiled"
            # The first files do not show the speed yet.
            if ((now < all && now - before > all / 5)); then
                line+=", about $(minutes $(((all - now) * (SECONDS - compiling) / (now - before)))) min left"
            fi
        fi
        note "$(printf '%2d:%02d' $(((SECONDS - start) / 60)) $(((SECONDS - start) % 60)))  $line"
    done
}

# Starts the build in the background, and sets builder to the id of its process. Its output goes to a file.
start_build() {
    begin_build demo
    : >"$scratch.log"
    # With its own process group, the compilers can be ended together with it.
    set -m
    build_programs "${demo_programs[@]}" >>"$scratch.log" 2>&1 </dev/null 8>&- &
    set +m
    builder=$!
    # The nodes would warn of an unknown variable.
    unset KINGBUS_OPTIMISED KINGBUS_STRICT
    trap 'kill -- "-$builder" 2>/dev/null || true' EXIT
}

# Waits for the build, and fails if it has failed.
finish_build() {
    report_progress "$builder"
    trap - EXIT
    if ! wait "$builder"; then
        { grep 'error' "$scratch.log" || cat "$scratch.log"; } | tail -n 20 >&2
        fail "the build has failed; its output is in $scratch.log"
    fi
}

# take_programs FOLDER: copies the programs to a new folder. Then the build is free for other runs.
take_programs() {
    mkdir "$1"
    cp "${demo_programs[@]/#/$scratch/debug/}" "$1"
    exec 8>&-
}
