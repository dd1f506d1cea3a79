#!/bin/sh
# embed.sh OUTPUT FILE...: writes the Swift type PackageResources, which has the bytes of each UTF-8 text FILE.
# "tree-half.json5" is its member tree_half_json5, and an entry of its dictionary byName.
# Folders are dropped from the names, and so also from the imports of JavaScript modules.
set -eu

member() { printf %s "${1##*/}" | tr -c 'A-Za-z0-9' _; }

exec >"$1"
shift
echo 'enum PackageResources {'
for file in "$@"; do
    printf 'static let %s = bytes(########"""\n' "$(member "$file")"
    sed '/^import /s,"\.\./[a-z]*/,"./,' "$file"
    printf '\n"""########)\n'
done
echo 'static let byName: [String: [UInt8]] = ['
for file in "$@"; do printf '"%s": %s,\n' "${file##*/}" "$(member "$file")"; done
echo ']'
echo '@inline(never) private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }'
echo '}'
