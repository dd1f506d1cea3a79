# shellcheck shell=bash
# Progress lines for commands that take minutes.

# Prints how far the build or the tests that write LOG are.
describe_progress() {
    awk '
        /Test .* started\.$/ && !/ Test (case|run) / { started++ }
        /Test .* (passed|failed) after/ && !/ Test (case|run) / { done++ }
        $2 == "Compiling" && $4 ~ /\.swift$/ && !seen[$3]++ { modules++; last = $3 }
        # A step such as release-build runs a script that prints progress lines itself.
        { inner = sub(/^   [a-z-]+, [0-9]+ s: /, "") ? $0 : "" }
        END {
            if (inner) print inner
            else if (started) print "tests done: " done + 0 " of " started " started"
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
