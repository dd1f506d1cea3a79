# shellcheck shell=bash
# Runs the steps of scripts/test, times them, and sums them up. scripts/test sets `logs` to a folder.

# A file for each step that has run, with its outcome and its times.
results=$(mktemp -d) && mkdir -p "${logs:?}" || exit 1
# The tests' temporary files, which an interrupted test leaves behind. Some tests read them as another user.
scratch=$(mktemp -d) && chmod 755 "$scratch" || exit 1
# The process group of the steps that run beside the others.
beside=
trap '[ -z "$beside" ] || kill -- "-$beside" 2>/dev/null; rm -rf "$results" "$scratch"' EXIT
trap 'exit 130' INT

has_passed() { grep -qs passed "$results/$1"; }

# Prints the lines of LOG that say what has failed.
show_failure() {
    local log=$1
    # A failure of Swift Testing is a marked line, and the comments up to the next mark.
    awk '
        /^(✘|✔|◇|━)/ { has_tests = 1; is_failure = /^✘.* recorded an issue/ }
        /ignoring .-enable-batch-mode/ { next }
        is_failure || /SUMMARY: ThreadSanitizer|^[^ ]+: Fatal error|^\*\*\* / { print; next }
        !has_tests && /error:|warning:|FAILED|API breakage/' "$log" | head -n 100
    tail -n 15 "$log" | grep -avE '^(✘|✔|◇|━)'
}

# Runs STEP, and writes its wall, user and system seconds to a file. The subshell keeps out the time of other steps.
time_step() (
    TIMEFORMAT='%0R %0U %0S'
    { time "step-$1" 2>&3 3>&-; } 3>&2 2>"$results/$1.times"
)

run_step() {
    local step=$1 log=$logs/$1.log outcome=passed build wall user system_seconds
    for build in ${builds_of[$step]:-}; do
        [ -e "$results/$build" ] || run_step "$build"
        has_passed "$build" || return
    done
    echo "== $step"
    if ! with_progress "$step" "$log" time_step "$step"; then
        outcome=FAILED
        show_failure "$log"
    fi
    # The "known issues" are failures that the tests of the rerun rule provoke, or those of a RERUN line.
    grep -aoE 'Test run with .* seconds' "$log"
    read -r wall user system_seconds <"$results/$step.times"
    # A step that is named twice must pass both times.
    grep -qs FAILED "$results/$step" ||
        printf '%-7s %5s s %5s s\n' "$outcome" "$wall" $((user + system_seconds)) >"$results/$step"
}

# Runs the steps in the words of LIST, one after the other.
run_steps() {
    local step
    for step in $1; do run_step "$step"; done
}

# run_phases PHASE...: a phase is a list of steps, or two lists that a | separates and that run side by side.
run_phases() {
    local phase
    for phase in "$@"; do
        if [[ $phase == *"|"* ]]; then
            set -m
            run_steps "${phase#*|}" </dev/null &
            beside=$!
            set +m
        fi
        run_steps "${phase%|*}"
        [ -z "$beside" ] || wait "$beside"
        beside=
    done
}

# Prints each of these steps once, after its builds.
with_builds() {
    local name
    for name in "$@"; do echo "${builds_of[$name]:-} $name"; done | xargs -n 1 | awk '!seen[$0]++'
}

# summarise STEP...: prints the outcome and the times of each step and of its builds, and fails unless all have passed.
summarise() {
    local step status=0 written=()
    printf '\n%-14s %-7s %7s %7s\n' step outcome wall CPU
    for step in $(with_builds "$@"); do
        printf '%-14s %s\n' "$step" "$(cat "$results/$step" 2>/dev/null || echo 'not run, because its build failed')"
        [ ! -e "$results/$step" ] || written+=("$logs/$step.log")
        has_passed "$step" || status=1
    done
    # A reader of a long log may see only its end.
    grep -ah '^RERUN ' /dev/null "${written[@]}" | cut -c 1-400
    grep -ah -m 4 'recorded an issue' /dev/null "${written[@]}" | cut -c 1-400
    grep -ah -m 2 -A 3 -E '^seed [0-9]+ FAILED' /dev/null "${written[@]}" | cut -c 1-400
    if [ "$status" = 0 ]; then echo "All steps passed in $SECONDS s."; else echo "Some steps failed; the logs are in $logs."; fi
    # The lines of Swift Testing, and the last line of Deno.
    awk '
        /Test run with| Test case / { next }
        / Test .* passed after / { passed++ }
        / Test .* failed after / { failed++ }
        /^(ok|FAILED) \| [0-9]+ passed \| / { passed += $3; failed += $6 }
        END { if (passed + failed) printf "tests: %d passed, %d failed\n", passed, failed }' /dev/null "${written[@]}"
    return $status
}
