# What all benchmarks share. A benchmark sets $usage, and its defaults of $runs and $large, before it sources this file.
# shellcheck shell=bash

# shellcheck source-path=SCRIPTDIR source=../scripts/lib.sh
. scripts/lib.sh
progress=2
c_libraries=() # options that the programs in C are linked with

# read_options OPTION…: sets $runs and $large.
read_options() {
    while [ $# -gt 0 ]; do
        case $1 in
            --runs)
                [[ "${2:-}" =~ ^[1-9][0-9]?$ ]] || fail "$usage" 64
                runs=$2
                shift
                ;;
            --skip-large) large= ;;
            -h | --help)
                echo "$usage"
                exit 0
                ;;
            *) fail "$usage" 64 ;;
        esac
        shift
    done
}

# make_folder GIGABYTES: sets $folder, which is removed at the end. It is beside the build, on a disk: /tmp may be in memory.
make_folder() {
    mkdir -p .build
    [ "$(df --output=avail -k .build | tail -n 1)" -ge $(($1 << 20)) ] || fail "needs $1 GB free here"
    folder=$(mktemp -d "$PWD/.build/${0##*/}.XXXXXX")
    trap clean_up EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
}

# The benchmark defines end_processes.
clean_up() {
    local status=$?
    trap - EXIT
    [ "$status" -eq 0 ] || show_ends "$folder" "$folder"/*.log
    end_processes
    rm -rf "$folder"
    exit "$status"
}

# Numbers

median() { printf '%s\n' "$@" | sort -n | awk '{ value[NR] = $1 } END { printf "%.4f", (value[int((NR + 1) / 2)] + value[int(NR / 2) + 1]) / 2 }'; }
calculate() { awk "BEGIN { printf \"%.4f\", $1 }"; }

# list NUMBER…: a JSON array.
list() {
    local IFS=,
    echo "[$*]"
}

# Programs

# prepare_programs PRODUCT C_PROGRAM…: builds the product, unless KINGBUS_BUILD names a folder that has it, and sets $programs. The programs in C
# go to $folder. A name that ends in .so is a library.
prepare_programs() {
    if [ -n "${KINGBUS_BUILD:-}" ]; then
        programs=$(cd "$KINGBUS_BUILD" && pwd)
    else
        swift build -c release --product "$1" >&2
        programs=$(swift build -c release --show-bin-path)
    fi
    [ -x "$programs/$1" ] || fail "there is no $1 in $programs"
    local compiler program kind
    compiler=${CC:-$(command -v cc || command -v clang)} || fail "no C compiler in PATH" 69
    for program in "${@:2}"; do
        if [[ $program == *.so ]]; then kind=(-shared -fPIC); else kind=("${c_libraries[@]}"); fi
        "$compiler" -std=c11 -D_DEFAULT_SOURCE -O2 -Wall -Wextra -Werror -o "$folder/$program" "Benchmarks/${program%.so}.c" "${kind[@]}"
    done
}

# Sets $processor and $commit, which a result names.
name_surroundings() {
    processor=$(awk -F ': ' '/^model name/ { print $2; exit }' /proc/cpuinfo)
    commit=$(git rev-parse --short=10 HEAD)
    [ -z "$(git status --porcelain -- Sources Package.swift)" ] || commit+=-changed
}
