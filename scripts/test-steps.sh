# shellcheck shell=bash
# What each step of scripts/test runs, from the top folder. scripts/test sets `scratch` to a temporary folder.

source scripts/whole-module.sh

# shellcheck disable=SC2034 # scripts/test reads it.
declare -A builds_of=(
    [unit]=build [repository]=build [reference]=build [clip]=build [host]=system-build [races]=races-build
    [sweep]=release-build [allocations]=release-build [package]=release-build [readme]=release-build
    [media]=release-build [office]=release-build [network]="system-build release-build"
)
export FRESHET_STRICT=1 NO_COLOR=1
# Swift Testing otherwise starts all test cases at once, and those in real time then miss whole streams.
export SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=8
# Some tests hold hundreds of connections.
ulimit -Sn 8192 2>/dev/null || ulimit -Sn hard

# The names of the unit tests that need more of the host end with these words.
host_tests=', (on the IPv6 loopback|as root|with extended attributes)`'

build_tests() { FRESHET_OPTIMIZE_PURE=1 swift build --build-tests --scratch-path .build/tests "${whole_module[@]}"; }

# Fails if no test matches. With a proxy, curl and FFmpeg would not reach the tests' servers.
run_tests() {
    env -u http_proxy -u https_proxy -u all_proxy -u HTTP_PROXY -u HTTPS_PROXY -u ALL_PROXY TMPDIR="${scratch:?}" \
        .build/tests/debug/freshetPackageTests.xctest --testing-library swift-testing "$@" </dev/null
}

step-format() { swift format lint --strict --recursive --parallel Package.swift Sources Tests Pipelines docs/examples; }
step-lint() { scripts/lint; }

step-build() { FRESHET_ONLY_TARGETS=$(basename -a Tests/Unit/*/ | xargs) build_tests; }
step-unit() { run_tests --skip "^(Repository|Reference|Network|Interop)Tests|MainJobTests|$host_tests"; }
step-repository() { run_tests --filter ^RepositoryTests; }
step-reference() { run_tests --filter ^ReferenceTests; }
step-clip() { run_tests --filter MainJobTests; }

step-release-build() { scripts/build && scripts/build allocation-check && scripts/build coding-bench; }
step-system-build() { build_tests; }
step-races-build() { Tests/System/Scripts/races --build; }
step-example() { Tests/System/Scripts/example; }
step-fuzz() { scripts/fuzz --seconds 5; }
step-parsers() { Tests/System/Scripts/parsers; }

step-api() { Tests/System/Scripts/api; }
# The single seeds have rare combinations: two renditions on one uplink, isolated viewers, slow entries, and returns from TCP.
step-sweep() {
    local seed
    scripts/soak fault-sweep --seeds 1..140 || return
    scripts/soak slow-uplink --seeds 1..10 || return
    for seed in 232 596 613 697 840 1127 1300 1427 1717 1875 1938; do
        scripts/soak fault-sweep --seeds "$seed..$seed" || return
    done
}
step-web() {
    DENO_NO_UPDATE_CHECK=1 DENO_DIR=$PWD/.build/deno .build/tools/bin/deno test --no-check --no-config Tests/System/Web
}
# The single seeds have frozen pages that return, slow roots in a row, 300 pages without UDP, and probes that collide.
step-office() { Tests/System/Office/sweep 1..40 109 118 414 785 856; }
step-host() { run_tests --filter "$host_tests"; }
step-races() { Tests/System/Scripts/races; }
step-allocations() { .build/release/allocation-check && .build/release/coding-bench; }
step-package() { Tests/System/Scripts/package; }
step-readme() { scripts/demo && Tests/System/Scripts/readme.py .build/release/freshet; }
# The single seeds have rare timing: pauses within a fragment, lagging audio, and changes between two keyframes.
step-media() { Tests/System/Media/sweep.py .build/release/freshet 1..60 251 267 282 444 695 967; }

step-network() {
    local -x FRESHET_PROGRAM
    local status=0 suite
    # These suites each start many processes at once. Together with the others, they delay every test by seconds.
    local crowds=('NetworkTests\.(Cluster|Hybrid|Rejoin|SiteUplink|TreeCongestion)Tests'
        'NetworkTests\.(Cache|ChannelPart|Chat|Program|Sender|Serve(Fault|File|Import|Output|SRT[A-Za-z]+)?)Tests')
    # This suite measures a rate from gaps of a millisecond between packets, which other processes distort.
    local sensitive=TreeUplinkTests
    FRESHET_PROGRAM=$(realpath .build/release/freshet)
    # The step unit has run these on the debug program. Some faults show only in an optimised one.
    run_tests --filter ^CommandLineTests || status=1
    run_tests --filter ^NetworkTests --skip "${crowds[0]}|${crowds[1]}|$sensitive" || status=1
    run_tests --filter ^InteropTests --skip PageTests || status=1
    for suite in "${crowds[@]}" "$sensitive" ViewerPageTests ForwardingPageTests OfficePageTests RenditionPageTests; do
        run_tests --filter "$suite" || status=1
    done
    return $status
}
