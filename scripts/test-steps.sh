# shellcheck shell=bash
# What each step of scripts/test runs, from the top folder. scripts/test sets `scratch` to a temporary folder, and
# `suites` to the suites of the step of that name.

source scripts/test-build.sh

# shellcheck disable=SC2034 # scripts/test reads it.
declare -A builds_of=(
    [unit]=build [repository]=build [reference]=build [clip]=build [host]=system-build [races]=races-build
    [unit-full]=system-build [example-core]=system-build [resolution]=release-build [routers]=release-build
    [allocations]=release-build [package]=release-build [releases]=release-build [bench]=release-build
    [sweep]=release-build [office]=release-build [media]=release-build [readme]=release-build
    [sweep-core]=release-build [office-core]=release-build [media-core]=release-build [readme-core]=release-build
    [recording]=release-build [recording-core]=release-build [protection]=release-build [protection-core]=release-build
    [screens]=release-build [screens-core]=release-build [subtitles]=release-build [subtitles-core]=release-build
    [fresh-seeds]=release-build [reload]=release-build [reload-core]=release-build [debian-build]=release-build
    [systemd]="release-build debian-build" [portable]="release-build debian-build"
    [untimed]="system-build release-build" [network]="system-build release-build"
    [network-core]="system-build release-build" [suites]="system-build release-build"
)
export FRESHET_STRICT=1 NO_COLOR=1
# Swift Testing otherwise starts all test cases at once, and those in real time then miss whole streams.
export SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=8
# Some tests hold hundreds of connections.
ulimit -Sn 8192 2>/dev/null || ulimit -Sn hard

# The names of the unit tests that need more of the host end with these words.
host_tests=', (on the IPv6 loopback|as root|with extended attributes)`'
# The unit suites that are long simulations. The step unit leaves them to the step unit-full.
long_suites='ColdBackups|GroupRepair(Implosion|Island|Yield)|RepairReceiverGrid|Simulation(Congestion)?|SweepResult'
long_suites="($long_suites|TreeNodeFailure|TreeSimulation)Tests"
# The batches of the step network-core: sending, relaying and recording; a tree; the service; and a browser.
core_batches=(
    'NetworkTests\.(BitExact|Recording|Repair|Tree)Tests/'
    'NetworkTests\.SiteUplinkTests/'
    'NetworkTests\.(Installation|OrdinaryHost|ServeAccess)Tests/|InteropTests\.RTMPPublisherTests/'
    'InteropTests\.ViewerPageTests/`a link plays in Chromium'
)
# These seeds have rare combinations: two renditions on one uplink, isolated viewers, slow entries, and returns from TCP.
# The last four have thin sources whose trials fail in a row, or whose children are behind a symmetric NAT.
fault_seeds=(232 596 613 697 840 1127 1300 1427 1717 1875 1938 25 366 446 621)
# These have old packets after a silence, two restarts in a row, three sites that stay with two copies, a parked slot that
# is lost, a displacement without a route, probes behind a full queue, and a routed LAN whose repairer answers late.
fault_seeds+=(5140 5260 5459 5608 6397 5937 7412 5995 5109)
# These have two entries without a coordinator, history beside a group or after an outage, a lagging stripe, a source that is
# taken for full, followers of each other, and routers that drop much of the beginning.
fault_seeds+=(5857 6968 7000 14180 26115 26139 6639 27657 36630 28992 41046)
# These have a holder that probes the tree, steps up in a site, a slow entry, a lagging stripe, a cut during a trial, an
# isolated member with several stripes, a run of one packet, and members that share a loss behind a router.
fault_seeds+=(36929 30146 82469 85364 86235 85041 88831 83621 68499)
# These have frozen pages that return, slow roots in a row, 300 pages without UDP, and probes that collide.
# Two have a single copy for many pages, and large keyframes for pages that have just begun. The last five have links that
# never open, a dip that ends in an experiment, a slow root on a wide link, and large keyframes on a full uplink.
# In seed 15, a replay competes with large keyframes.
office_seeds=(15 109 118 414 785 856 662 745 550 341 253 169 680)
# These have rare timing: pauses within a fragment, lagging audio, and changes between two keyframes.
# In seed 9108, HEVC is joined at a CRA picture. Seed 9267 begins with a burst of audio. The lists of 11022 and 11161
# have audio that is ahead at a join, and an entry whose first picture is shown last. Seed 27007013 has subtitles in a
# pause, and the list of 27007077 stops between two B-frames.
media_seeds=(101 239 244 251 267 282 421 444 695 967 9108 9267 11022 11161 27007013 27007077)
# A last picture without a duration; an MP4 that begins without its audio; a join within a picture; video that resumes far
# ahead; video that gains in a pause of the audio; late audio without a codec; and a film that begins after its subtitles.
media_seeds+=(27007189 27008026 27008065 27008130 27008177 27008221 27008243)
# The page plays a list with three sizes; VLC plays one whose audio states a language only at times.
media_seeds+=(27008025 27008288)
# Audio that begins at an open GOP; a picture before a pause in an MP4; long PES packets of audio; and a trimmed MP4.
media_seeds+=(27108032 27108281 27108347 27108553)

release_program=$PWD/.build/release/freshet
test_program=(.build/tests/debug/freshetPackageTests.xctest --testing-library swift-testing)

# Fails if no test matches. With a proxy, curl and FFmpeg would not reach the tests' servers.
run_tests() {
    env -u http_proxy -u https_proxy -u all_proxy -u HTTP_PROXY -u HTTPS_PROXY -u ALL_PROXY TMPDIR="${scratch:?}" \
        XDG_STATE_HOME="$scratch/state" "${test_program[@]}" "$@" </dev/null
}

# run_batches FILTER...: runs the tests of one filter after the other, with the optimised program on an ordinary host.
run_batches() {
    local filter status=0
    for filter in "$@"; do
        TMPDIR=${scratch:?} FRESHET_PROGRAM=$release_program \
            scripts/ordinary-host "${test_program[@]}" --filter "$filter" </dev/null || status=1
    done
    return $status
}

run_suites() {
    local filters
    mapfile -t filters < <(batches "$@")
    run_batches "${filters[@]}"
}

# simulate_seeds FAULTS SLOW: runs the first seeds of fault-sweep and of slow-uplink, and the single seeds.
simulate_seeds() {
    local seed
    scripts/soak fault-sweep --seeds "1..$1" || return
    scripts/soak slow-uplink --seeds "1..$2" || return
    for seed in "${fault_seeds[@]}"; do scripts/soak fault-sweep --seeds "$seed..$seed" || return; done
}

# install_from_conda FOLDER PACKAGE...: installs from conda-forge into FOLDER.
install_from_conda() {
    micromamba create --yes --quiet --prefix "$PWD/$1" --override-channels --channel conda-forge "${@:2}"
}

step-format() { swift format lint --strict --recursive --parallel Package.swift Sources Tests Pipelines docs/examples; }
step-lint() { scripts/lint; }
step-workflows() {
    [ -x .build/actionlint/bin/actionlint ] || install_from_conda .build/actionlint actionlint || return
    .build/actionlint/bin/actionlint
}

step-build() { FRESHET_ONLY_TARGETS=$(basename -a Tests/Unit/*/ | xargs) test_build --build-tests; }
step-unit() { run_tests --skip "^(Repository|Reference|Network|Interop)Tests|MainJobTests|\.$long_suites/|$host_tests"; }
step-unit-full() {
    local sized
    sized=$(grep -rl TestSize Tests/Unit | xargs grep -ohE '(struct|class) \w+Tests\b' | cut -d ' ' -f 2 | paste -sd '|')
    FRESHET_FULL_TESTS=1 run_tests --filter "^Freshet\w+\.($sized|$long_suites)/" --skip "$host_tests"
}
step-repository() { run_tests --filter ^RepositoryTests; }
step-reference() { run_tests --filter ^ReferenceTests; }
step-clip() { run_tests --filter MainJobTests; }

step-release-build() {
    local product
    for product in freshet allocation-check coding-bench office-gateway; do scripts/build "$product" || return; done
}
step-system-build() { test_build --build-tests; }
step-races-build() { Tests/System/Scripts/races --build; }
step-debian-build() { Tests/System/Debian/prepare "$release_program"; }
step-example() { Tests/System/Scripts/example; }
step-example-core() { scripts/ordinary-host Tests/System/Scripts/example.py .build/tests/debug/example-freshet; }
step-fuzz() { scripts/fuzz --seconds 5; }
step-parsers() { Tests/System/Scripts/parsers; }
step-ffmpeg() {
    local newest=8
    local prefix=.build/ffmpeg-$newest
    # Compiling needs the headers alone, so none of FFmpeg's dependencies are installed.
    [ -e "$prefix/include/libavformat/avformat.h" ] || install_from_conda "$prefix" --no-deps "ffmpeg=$newest" || return
    scripts/test-ffmpeg --compile-only "$PWD/$prefix"
}

step-api() { Tests/System/Scripts/api; }
step-resolution() { scripts/ordinary-host Tests/System/Resolution/sweep.py "$release_program" 1 200; }
step-web() {
    DENO_NO_UPDATE_CHECK=1 DENO_DIR=$PWD/.build/deno .build/tools/bin/deno test --no-check --no-config Tests/System/Web
}
step-harness() {
    python3 -B -m unittest discover --start-directory Tests/Benchmarks --pattern 'test_*.py' &&
        python3 -B -m unittest discover --start-directory Tests/System/Media --pattern 'test_*.py'
}
step-host() { run_tests --filter "$host_tests"; }
step-races() { Tests/System/Scripts/races; }
step-allocations() { .build/release/allocation-check && .build/release/coding-bench; }
step-package() { scripts/ordinary-host Tests/System/Scripts/package; }

step-sweep() { simulate_seeds 140 10; }
# Other seeds on each day, which nothing was tuned on. FRESHET_FIRST_SEED repeats a run.
step-fresh-seeds() {
    local first=${FRESHET_FIRST_SEED:-$(date -u +%y%j)000} status=0
    echo "fresh seeds from $first; FRESHET_FIRST_SEED=$first repeats them"
    scripts/soak fault-sweep --seeds "$first..$((first + 199))" || status=1
    Tests/System/Office/sweep "$first..$((first + 59))" || status=1
    scripts/ordinary-host Tests/System/Media/sweep.py "$release_program" "$first..$((first + 99))" || status=1
    return $status
}
step-sweep-core() { simulate_seeds 10 2; }
step-office() { Tests/System/Office/sweep 1..40 "${office_seeds[@]}"; }
step-office-core() { Tests/System/Office/sweep 1..10 "${office_seeds[@]}"; }
step-media() {
    scripts/ordinary-host Tests/System/Media/sweep.py "$release_program" 0..60 "${media_seeds[@]}" &&
        Tests/System/Media/folder.py "$release_program"
}
step-media-core() {
    scripts/ordinary-host Tests/System/Media/sweep.py "$release_program" --only outputs 1..10 "${media_seeds[@]:0:10}" &&
        scripts/ordinary-host Tests/System/Media/sweep.py "$release_program" --only players 0..9
}
step-screens() { scripts/ordinary-host Tests/System/Screens/screens.py "$release_program" "$@"; }
step-screens-core() {
    step-screens windows_have_the_title the_first_player_that_can_run_is_taken a_clip_is_shown_to_its_end
}
step-subtitles() {
    local folder=Tests/System/Subtitles released name
    released=$(scripts/test-releases --optimised --build "$(awk 'END { print $NF }' scripts/releases.txt)") &&
        scripts/ordinary-host $folder/players.py "$release_program" "$released" || return
    for name in sources controls peers released; do
        unshare -Urnm $folder/pages.py "$release_program" $name "$released" || return
    done
}
step-subtitles-core() { unshare -Urnm Tests/System/Subtitles/pages.py "$release_program" core; }
step-recording() {
    local folder=Tests/System/Recording name seed
    $folder/power_cut.py "$release_program" 1 100 && $folder/retention.py "$release_program" 1 200 || return
    # In seed 1133, the disk fills within the header of an MP4 fragment. In 5089 and 4715, a run ends just after a cut.
    # In 7146, it fills in two runs, of which the second is short. In 8903, it fills before a segment's first frame.
    # In 9384, it fills within a row of the index.
    $folder/gaps.py "$release_program" 1 200 || return
    for seed in 1133 4715 5089 7146 8903 9384; do $folder/gaps.py "$release_program" $seed $seed || return; done
    for name in players rewind promises files stored inputs day; do $folder/$name.py "$release_program" || return; done
}
step-recording-core() {
    Tests/System/Recording/power_cut.py "$release_program" 1 10 &&
        Tests/System/Recording/retention.py "$release_program" 1 16 &&
        Tests/System/Recording/gaps.py "$release_program" 1 12 && Tests/System/Recording/stored.py "$release_program" &&
        Tests/System/Recording/rewind.py "$release_program" a_clip_and_a_replay_have_the_span damage_is_skipped_and_told
}
step-protection() {
    local folder=Tests/System/Protection
    $folder/sweep.py "$release_program" 1 1000 && $folder/media.py "$release_program" && $folder/pages.py "$release_program" &&
        $folder/past.py "$release_program" 1 200
}
step-protection-core() {
    Tests/System/Protection/sweep.py "$release_program" 1 100 && Tests/System/Protection/past.py "$release_program" 1 20
}
step-reload() { Tests/System/Reload/sweep.py "$release_program" service channel refusals 1..60; }
step-reload-core() { Tests/System/Reload/sweep.py "$release_program" listen tls publish.srt udpxy.limit refusals 1..4; }
step-systemd() { Tests/System/Debian/systemd.py; }
step-portable() { Tests/System/Debian/portable; }
step-routers() { Tests/System/Routers/jobs.py "$release_program"; }
step-readme() {
    scripts/ordinary-host scripts/demo && scripts/ordinary-host Tests/System/Scripts/readme.py "$release_program"
}
step-readme-core() {
    scripts/ordinary-host scripts/demo && scripts/ordinary-host Tests/System/Scripts/readme.py "$release_program" README.md
}

step-untimed() {
    local status=0
    # The step unit has run these on the debug program. Some faults show only in an optimised one.
    run_batches ^CommandLineTests || status=1
    run_suites "$(untimed_suites | xargs)" || status=1
    return $status
}
step-network() { run_suites "$(timed_suites | xargs)"; }
step-network-core() { run_batches "${core_batches[@]}"; }
step-suites() { run_suites "${suites[@]:?}"; }

step-releases() { FRESHET_PROGRAM=$release_program scripts/test-releases; }
step-bench() { scripts/bench --quick; }
