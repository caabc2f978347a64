# The build that scripts/demo and scripts/test share. A script sources this file in the root of the checkout.
#
# It is a debug build of a copy of the checkout, in the cache that all checkouts use. The other packages always get the same flags, so they are
# compiled only once. Package.swift names the modules that are optimised for the tests, and for a demo after them.
# shellcheck shell=bash

cache=${KINGBUS_SERVERS:-$HOME/.cache/kingbus}
# What the build and the tests read of the checkout.
source_parts=(Package.swift README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE Sources Tests docs packaging scripts Benchmarks)

# fingerprints PART…: prints the hash of each file, and the mode of each script, with the path from column 67 on.
# A process for each file would take seconds.
fingerprints() { find "$@" -type f -exec sha256sum --zero {} + -perm -u+x -printf '%-66m%p\0' 2>/dev/null || true; }

# copy_sources FOLDER: equal files are not written again, because SwiftPM builds a file again if its path or its time has changed.
copy_sources() {
    local file parts=("${source_parts[@]}")
    mkdir -p "$1"
    while IFS= read -r -d '' file; do
        [ -e "$file" ] || rm -- "$1/$file"
    done < <(cd "$1" && find "${parts[@]}" -type f -print0 2>/dev/null)
    # Tests take a folder in Sources for a module.
    find "$1" -mindepth 1 -type d -empty -delete
    comm -z -3 <(fingerprints "${parts[@]}" | sort -z) <(cd "$1" && fingerprints "${parts[@]}" | sort -z) | sed -z 's/^\t//' | cut -z -c 67- |
        sort -zu | xargs -0 --no-run-if-empty cp --parents --preserve=mode --target-directory="$1" --
    # It must not be in the checkout: swift test would run no tests.
    cmp --silent scripts/XCTMain.swift "$1/XCTMain.swift" || cp scripts/XCTMain.swift "$1"
}

# begin_build demo|tests|quick: takes the lock of the build as descriptor 8, and copies the sources to it. It sets scratch to the build's folder,
# and copied to that of the copy.
# A demo after the tests keeps their settings, because a change would compile all modules again. For the same reason, the quick tests,
# which optimise nothing, have a folder of their own.
begin_build() {
    local sources=$cache/sources
    scratch=$cache/build
    mkdir -p "$cache"
    exec 8>"$cache/build.lock"
    if ! flock --nonblock 8; then
        echo "${0##*/}: another run uses $scratch, so this one builds in .build/whole"
        scratch=$PWD/.build/whole sources=$PWD/.build/sources
        mkdir -p .build
        exec 8>.build/whole.lock
        flock 8
    fi
    [ "$1" != quick ] || scratch+=-quick
    copy_sources "$sources"
    copied=$sources
    unset KINGBUS_OPTIMISED KINGBUS_STRICT KINGBUS_PROGRAMS
    # A demo is strict only if this compiler has built these sources for the tests. So no warning can stop it.
    local bundle=$scratch/debug/kingbusPackageTests.xctest newer=yes
    [ ! -e "$bundle" ] || newer=$(find -L "$sources/Sources" "$(command -v swift)" -cnewer "$bundle" -print -quit)
    if [ "$1" = quick ]; then
        export KINGBUS_STRICT=1
    elif [ "$1" = tests ] || [ -z "$newer" ]; then
        export KINGBUS_OPTIMISED=hot KINGBUS_STRICT=1
    fi
    if [ "$1" = tests ] && [ -n "${KINGBUS_LONG:-}" ]; then KINGBUS_OPTIMISED=all; fi
    compiler=$(realpath "$sources/scripts/swiftc")
    # Without the check of imports, a module could use any other that happens to be built already.
    flags=(
        --build-system native --package-path "$sources" --scratch-path "$scratch" --disable-index-store -debug-info-format none
        --explicit-target-dependency-import-check error
    )
}

# build_programs NAME… and build_tests: run swift build for the build that has begun.
build_programs() { KINGBUS_PROGRAMS=$* run_build; }
build_tests() { run_build --build-tests; }

# run_build OPTION…: errors name the files of the checkout, because a change in the copy would be overwritten.
run_build() {
    local line
    SWIFT_EXEC=$compiler swift build "${flags[@]}" "$@" 2>&1 | while IFS= read -r line; do printf '%s\n' "${line//"$copied/"/"$PWD/"}"; done
    return "${PIPESTATUS[0]}"
}
