# A tag such as v0.4.0 makes a draft release with a Debian 12 package, a portable archive and a container image for each
# architecture. If arm64 fails, the draft has only amd64, and says so.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  system:
    uses: ./.github/workflows/system.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    continue-on-error: ${{ matrix.architecture == 'arm64' }}
    timeout-minutes: 120
    env:
      ARCHITECTURE: ${{ matrix.architecture }}
    steps:
      - uses: actions/checkout@v5
      - name: Run the unit tests, which the gate runs only on amd64
        if: matrix.architecture == 'arm64'
        run: |
          docker run --rm --init --volume "$PWD:/checkout:ro" swift:6.3-bookworm \
            sh -c 'cp -R /checkout /freshet && /freshet/scripts/test'
      - name: Build the package, the archive and the image
        run: |
          docker build --target package --output "$RUNNER_TEMP/release" .
          docker build --target portable --output "$RUNNER_TEMP/release" .
          docker build --tag freshet --tag "freshet:${GITHUB_REF_NAME#v}" .
      - name: Check that the archive remuxes on a system with glibc 2.35 and no FFmpeg
        run: |
          docker run --rm --volume "$RUNNER_TEMP/release:/release:ro" --volume "$PWD/media:/media:ro" ubuntu:22.04 \
            sh -c 'tar -xf /release/freshet_*.tar.gz && freshet_*/bin/freshet send /media/clip.mp4 --to udp://127.0.0.1:5004'
      - name: Check that the image has the tag's version and serves
        run: |
          test "$(docker run --rm freshet --version)" = "freshet ${GITHUB_REF_NAME#v}"
          docker compose --file docs/examples/compose.yaml up --detach
          curl --fail --retry 10 --retry-connrefused http://127.0.0.1:8080/healthz
          docker compose --file docs/examples/compose.yaml down
      - name: Save the image
        shell: bash
        run: docker save freshet | gzip >"$RUNNER_TEMP/release/freshet_${GITHUB_REF_NAME#v}_$ARCHITECTURE.image.tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.architecture }}
          path: ${{ runner.temp }}/release

  draft:
    needs: [test, system, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: release-*
          merge-multiple: true
      - run: sha256sum freshet_* >SHA256SUMS
      - name: Make the draft
        run: |
          notes="See CHANGELOG.md."
          grep -q arm64 SHA256SUMS || notes="$notes There is no build for arm64, because its job has failed."
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "$notes" freshet_* SHA256SUMS
