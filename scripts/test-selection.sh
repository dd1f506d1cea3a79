# shellcheck shell=bash
# Which suites there are, and which steps and suites a change needs. scripts/test uses this, from the top folder.

# The unit tests of the modules with threads. Tests/System/Scripts/races runs them.
race_targets=(Freshet{Threads,Net,Engine,Media,Service,Gateway,Emulator}Tests)

# Prints the lines of a table of Tests/System without its comments.
table() { grep -vE '^(#|$)' "Tests/System/$1.txt"; }

# Prints every suite as MODULE.SUITE.
all_suites() { table suites | cut -d ' ' -f 1; }

# Prints the suites that are called NAME, with or without their module.
suites_named() { all_suites | awk -F . -v name="$1" '$0 == name || $2 == name'; }

suites_of_topic() { table suites | awk -v topic="$1" '{ for (i = 3; i <= NF; i++) if ($i == topic) print $1 }'; }

untimed_suites() { table suites | awk '$2 == "untimed" { print $1 }'; }
timed_suites() { table suites | awk '$2 != "untimed" { print $1 }'; }

# batches SUITE...: prints a filter of Swift Testing for each batch of these suites.
batches() {
    table suites | awk -v wanted=" $* " '
        index(wanted, " " $1 " ") {
            batch = $2 == "alone" ? $1 : $2
            if (batch in filters) filters[batch] = filters[batch] "|"
            else order[++count] = batch
            filters[batch] = filters[batch] "^" $1 "/"
        }
        END { for (i = 1; i <= count; i++) print filters[order[i]] }'
}

# has_threads COMMIT PATH: true if the file uses threads or locks, or did so in COMMIT.
has_threads() {
    local words='Mutex|Atomic|Condition|Thread|@unchecked Sendable'
    grep -qsE "$words" "$2" || git grep -qE "$words" "$1" -- ":(literal)$2"
}

# needs_of COMMIT PATH: prints the steps, suites and topics that a change to PATH since COMMIT needs.
needs_of() {
    local commit=$1 path=$2 pattern needs module suite
    echo repository
    case "$path" in
        *.swift) echo format ;;
        *.py | *.js | *.sh | scripts/* | Tests/System/Scripts/* | Tests/System/Office/*) echo lint ;;
    esac
    case "$path" in
        Sources/*.swift) if has_threads "$commit" "$path"; then echo races; fi ;;
        Tests/Unit/*/*)
            module=${path#Tests/Unit/}
            if [[ " ${race_targets[*]} " == *" ${module%%/*} "* ]]; then echo races; fi ;;
        Tests/System/*Tests.swift)
            module=${path#Tests/System/}
            suite=$(suites_named "${module%%/*}.$(basename "$path" .swift)")
            if [ -n "$suite" ]; then
                echo "$suite"
                return
            fi ;;
    esac
    while read -r pattern needs; do
        # shellcheck disable=SC2053 # The right side is a pattern.
        [[ $path == $pattern ]] || continue
        tr ' ' '\n' <<<"$needs"
        return
    done < <(table changes)
}

# Prints the steps and suites that the changes since COMMIT need, one a line. Uncommitted and new files count too.
needs_since() {
    local commit=$1 path need
    { git diff -z --name-only --no-renames "$commit" --; git ls-files -z --others --exclude-standard; } |
        while IFS= read -r -d '' path; do needs_of "$commit" "$path"; done | sort -u |
        while read -r need; do
            case "$need" in
                "") ;;
                @*) suites_of_topic "${need#@}" ;;
                *) echo "$need" ;;
            esac
        done
}
