# shellcheck shell=bash
# The debug build that scripts/demo and scripts/test share, from the top folder. Other options would compile it again.

source scripts/swift-build.sh
source scripts/whole-module.sh

# test_build OPTION...: runs `swift build` in .build/tests. Warnings are errors unless FRESHET_STRICT says otherwise.
test_build() {
    FRESHET_STRICT=${FRESHET_STRICT:-1} FRESHET_OPTIMIZE_PURE=${optimised_modules:-1} \
        swift_build --scratch-path .build/tests "${whole_module[@]}" "$@"
}

# demo_build: builds only the program. It leaves out what only simulations need optimised, unless the tests have that already.
demo_build() {
    local optimised_modules=base
    [ ! -e .build/tests/debug/freshetPackageTests.xctest ] || optimised_modules=1
    test_build --product freshet
}
