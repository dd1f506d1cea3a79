# shellcheck shell=bash
# What building and running Freshet needs on any Linux, whatever its packages are called. scripts/setup uses this.

# Prints a line if the VERSION of NAME is empty or below MINIMUM.
check_version() {
    local name=$1 version=$2 minimum=$3
    if [ -z "$version" ]; then
        echo "$name $minimum or later is missing"
    elif ! printf '%s\n' "$minimum" "$version" | sort --version-sort --check=quiet; then
        echo "$name $version is too old; Freshet needs $minimum or later"
    fi
}

# The same for a library that pkg-config knows as MODULE.
check_library() { check_version "$1" "$(pkg-config --modversion "$1" 2>/dev/null)" "$2"; }

# Some distributions ship these libraries without a file for pkg-config.
has_header() {
    local module=$1 header=$2
    pkg-config --exists "$module" || cc -E - <<<"#include <$header>" >/dev/null 2>&1
}

# Prints a line for each requirement that this system does not meet. The arguments are further programs.
unmet_requirements() {
    local program
    check_version Swift "$(swift --version 2>&1 | sed -n 's/.*Swift version \([0-9.]*\).*/\1/p')" 6.3
    for program in cc c++ pkg-config ffmpeg ffprobe "$@"; do
        command -v "$program" >/dev/null || echo "the program $program is missing"
    done
    command -v pkg-config >/dev/null || return 0
    {
        check_library libavformat 59.27
        check_library libavcodec 59.37
        check_library libavdevice 59.7
        check_library libavfilter 8.44
        check_library libavutil 57.28
    } | sed 's/$/ (FFmpeg 5.1)/'
    check_library srt 1.5
    check_library openssl 3.0
    check_library libsodium 1.0.18
    check_library libcurl 7.58
    has_header libwslay wslay/wslay.h || echo "wslay is missing"
    has_header libllhttp llhttp.h || has_header http_parser http_parser.h || echo "llhttp or http-parser is missing"
}
