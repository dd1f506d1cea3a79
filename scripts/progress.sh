# shellcheck shell=bash
# Progress lines for commands that take minutes.

# Prints how far the build or the tests that write LOG are.
describe_progress() {
    awk '
        /Test .* (passed|failed) after/ && !/Test run with/ { tests++ }
        $2 == "Compiling" && $4 ~ /\.swift$/ && !seen[$3]++ { modules++; last = $3 }
        END {
            if (tests) print "tests done: " tests
            else if (modules) print "modules compiled: " modules ", the latest is " last
            else print "running"
        }' "$1"
}

# with_progress NAME LOG COMMAND...: runs COMMAND with its output in LOG, and prints a line every 20 seconds.
with_progress() {
    local name=$1 log=$2 began=$SECONDS status=0 pipe printer
    shift 2
    # The printer ends with a line from this pipe, or when this shell dies and the pipe closes.
    exec {pipe}> >(
        until read -rt 20 || [ $? -le 128 ]; do
            printf '   %s, %d s: %s\n' "$name" $((SECONDS - began)) "$(describe_progress "$log")"
        done
    )
    printer=$!
    "$@" >"$log" 2>&1 || status=$?
    echo >&"$pipe"
    exec {pipe}>&-
    wait "$printer"
    return "$status"
}
