# shellcheck shell=bash
# What scripts/package --portable adds to an installed copy. That script defines `fail`.

oldest_glibc=2.35

# Prints the glibc versions after the oldest that FILE cannot be loaded without.
newer_glibc_versions() {
    readelf --version-info --wide "$1" | awk -v oldest="${oldest_glibc#2.}" '
        $2 == "Name:" && $3 ~ /^GLIBC_(2\.|ABI)/ {
            split($3, numbers, ".")
            if ($3 ~ /ABI/ || numbers[2] > oldest) print $3
        }'
}

# Debian 12's libstdc++ and expat call arc4random, which glibc has since 2.36. This library stands in for it.
make_arc4random() {
    gcc -shared -fPIC -O2 -s -x c -o "$1/libarc4random.so" - <<'TEXT'
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

void arc4random_buf(void *buffer, size_t size) {
    for (size_t filled = 0; filled < size;) {
        ssize_t count = getrandom((char *)buffer + filled, size - filled, 0);
        if (count < 0 && errno != EINTR) abort();
        if (count > 0) filled += (size_t)count;
    }
}

uint32_t arc4random(void) {
    uint32_t value;
    arc4random_buf(&value, sizeof value);
    return value;
}
TEXT
}

# Makes LIBRARY do without glibc 2.36, if arc4random is all that it needs of that.
use_own_arc4random() {
    local library=$1 symbols symbol section entry other field
    symbols=$(nm --dynamic --undefined-only --format=just-symbols "$library" | sed -n 's/@GLIBC_2\.36$//p')
    if [ -z "$symbols" ] || grep -qvxE 'arc4random(_buf)?' <<<"$symbols"; then return 0; fi
    for symbol in $symbols; do patchelf --clear-symbol-version "$symbol" "$library"; done
    patchelf --add-needed libarc4random.so "$library"
    # patchelf leaves the version's entry in .gnu.version_r. It gets the vna_hash and the vna_name of another entry for libc.
    read -r section entry other < <(readelf --version-info --wide "$library" | tr -d : | awk '
        $1 == "Addr" { section = $4 }
        $4 == "File" { file = $5 }
        file == "libc.so.6" && $2 == "Name" { if ($3 == "GLIBC_2.36") entry = $1; else other = $1 }
        END { print section, entry, other }')
    for field in 0 8; do
        dd if="$library" of="$library" bs=1 count=4 skip=$((section + other + field)) seek=$((section + entry + field)) \
            conv=notrunc status=none
    done
}

# Prints the Debian package that has FILE. dpkg may know the file by its path outside /usr.
package_of() {
    local file
    file=$(realpath "$1")
    { dpkg-query --search "$file" "${file#/usr}" 2>/dev/null || true; } | sed -n '1s/: .*//p'
}

# add_licences FOLDER PACKAGE...
add_licences() {
    local folder=$1 package
    shift
    mkdir "$folder"
    cp --recursive --dereference /usr/share/common-licenses "$folder"
    for package in "$@"; do
        cp "/usr/share/doc/${package%:*}/copyright" "$folder/${package%:*}.copyright" ||
            fail "the package $package has no copyright file here; install it with its documentation."
    done
    cat >"$folder/README" <<TEXT
The program is licensed under the Apache License, Version 2.0; see ../LICENSE. It contains the Swift runtime, which has the
same licence with the Runtime Library Exception.

The libraries in lib/freshet are those of Debian $(</etc/debian_version). Only their search paths and their references to
glibc have been changed, by scripts/portable-archive.sh in Freshet's source. That script also has the source of
libarc4random.so. Each package's terms are in its .copyright file, and the licences that these cite are in common-licenses.

Some of the libraries are under the GPL, so the archive as a whole is distributed under the GPL, version 3.
"apt-get source SOURCE=VERSION" gets their source code from Debian:

$(dpkg-query --show --showformat '${Package}: ${source:Package}=${source:Version}\n' "$@")
TEXT
}

# make_portable PREFIX LIBRARY...: adds the libraries, and all that they and the program link to except glibc.
make_portable() {
    local prefix=$1 folder=$1/lib/freshet library copy package newer packages=()
    shift
    mkdir -p "$folder"
    make_arc4random "$folder"
    while read -r library; do
        package=$(package_of "$library")
        [ -n "$package" ] || fail "$library belongs to no Debian package, so its licence is not known."
        [ "${package%:*}" != libc6 ] || continue
        packages+=("$package")
        copy=$folder/$(basename "$library")
        install -m 644 "$library" "$copy"
        # A library's own search path would hide the program's.
        [ -z "$(patchelf --print-rpath "$copy")" ] || patchelf --remove-rpath "$copy"
        use_own_arc4random "$copy"
    done < <({ printf '%s\n' "$@"; ldd "$prefix/bin/freshet" "$@" | awk '$2 == "=>" { print $3 }'; } |
        awk -F / '!seen[$NF]++')
    # Unlike RUNPATH, RPATH also applies to what the libraries load. Unlike LD_LIBRARY_PATH, it is not passed on to players.
    # shellcheck disable=SC2016 # The loader expands this.
    patchelf --force-rpath --set-rpath '$ORIGIN/../lib/freshet' "$prefix/bin/freshet"
    for library in "$prefix/bin/freshet" "$folder"/*; do
        newer=$(newer_glibc_versions "$library" | xargs)
        [ -z "$newer" ] ||
            fail "${library##*/} needs $newer, and would not run with glibc $oldest_glibc; make the archive on Debian 12."
    done
    mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sort -u)
    add_licences "$prefix/share/doc/freshet/licences" "${packages[@]}"
}
