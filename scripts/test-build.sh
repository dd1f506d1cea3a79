# shellcheck shell=bash
# The debug build that scripts/demo and scripts/test share, from the top folder. Other options would compile it again.

source scripts/whole-module.sh

# test_build OPTION...: runs `swift build` in .build/tests. Warnings are errors unless FRESHET_STRICT says otherwise.
test_build() {
    FRESHET_STRICT=${FRESHET_STRICT:-1} FRESHET_OPTIMIZE_PURE=1 \
        swift build --scratch-path .build/tests "${whole_module[@]}" "$@"
}
