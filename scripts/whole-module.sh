# shellcheck shell=bash disable=SC2034
# Options of SwiftPM for a debug build from nothing. They take a third less CPU than its batches of files.
# SwiftPM expects an object for each source file, which needs -num-threads, and finds the tests by the index.
# A separate job for the module's interface would expand every macro of the tests twice.
whole_module=(
    -debug-info-format none -Xswiftc -wmo -Xswiftc -num-threads -Xswiftc "$(nproc)"
    -Xswiftc -index-ignore-system-modules -Xswiftc -no-emit-module-separately-wmo
)
