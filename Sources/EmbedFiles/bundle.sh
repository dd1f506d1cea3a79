#!/bin/sh
# bundle.sh OUTPUT SCRIPT STYLE: writes the Swift type ViewerBundle, which has STYLE, and the module SCRIPT joined with all
# that it imports. Both come plain and compressed, with a version that follows their content.
#
# A module may import only by one line `import { a, b } from "./file.js";`, and export only declarations.
set -eu

output=$1
joined=$output.js
seen=

# Prints module $1 as a constant with its exports, after the modules that it needs. Comment lines are left out.
join() {
    case "$seen" in *" ${1##*/} "*) return ;; esac
    seen="$seen ${1##*/} "
    # shellcheck disable=SC2013 # Imported paths have no spaces, and a pipe would lose `seen`.
    for imported in $(sed -n 's/^import {.*} from "\(.*\)";$/\1/p' "$1"); do join "${1%/*}/$imported"; done
    awk -v file="${1##*/}" '
        function constant(path) { sub(/.*\//, "", path); sub(/\.js.*/, "", path); return "$" path }
        BEGIN { print "const " constant(file) " = (() => {" }
        /^import / { source = constant($NF); sub(/^import/, "const"); sub(/ from .*/, " = " source ";") }
        /^export / {
            name = $2 == "async" ? $4 : $3
            sub(/\(.*/, "", name)
            exported = exported name ", "
            sub(/^export /, "")
        }
        { sub(/^ +/, "") }
        /^\/\*\*$/, /^\*\/$/ { next }
        { gsub(/\/\*\*([^*]|\*[^\/])*\*\/ ?/, "") }
        !/^(\/\/|$)/ { print }
        END { print "return { " exported "};\n})();" }' "$1"
}

# Prints the members $1 and $1Gzip for the file $2. Each byte of the second is written as a Unicode scalar.
members() {
    printf 'static let %s = text(########"""\n' "$1"
    cat "$2"
    printf '\n"""########)\nstatic let %sGzip = bytes("' "$1"
    gzip -9n <"$2" >"$output.gz"
    od -An -v -tx1 "$output.gz" | sed 's/ \(..\)/\\u{\1}/g' | tr -d '\n'
    echo '")'
}

join "$2" >"$joined"
exec >"$output"
echo 'enum ViewerBundle {'
echo "static let version = \"$(cat "$joined" "$3" | sha256sum | cut -c 1-16)\""
members script "$joined"
members style "$3"
echo '@inline(never) private static func text(_ text: String) -> [UInt8] { Array(text.utf8) }'
echo '@inline(never) private static func bytes(_ text: String) -> [UInt8] { text.unicodeScalars.map { s in UInt8(s.value) } }'
echo '}'
