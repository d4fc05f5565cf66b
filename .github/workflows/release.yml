# Builds and tests the files of a tag such as v1.2.3, and attaches them to a draft of its release.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:13 # as in the Dockerfile
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - name: Prepare the container
        # The image takes its libraries from here, so they need the security updates.
        run: |
          apt-get update -qq
          apt-get upgrade -y -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
      - run: make image-root && tar -cf image-root.tar -C build/release image-root
      - uses: actions/upload-artifact@v4
        with:
          name: image-root
          path: image-root.tar
          if-no-files-found: error

  build:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12 # the oldest supported Debian, so that the packages run on all
      options: --privileged --init # the test creates namespaces and mounts
    env:
      DEBFULLNAME: ${{ vars.DEBFULLNAME }}
      DEBEMAIL: ${{ vars.DEBEMAIL }}
      DEBIAN_FRONTEND: noninteractive
    steps:
      - name: Prepare the container
        # The wheel takes its libraries from here, so they need the security updates.
        run: |
          apt-get update -qq
          apt-get upgrade -y -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git make
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/toolchains.sh /opt/synod-toolchains >>"$GITHUB_PATH"
      - uses: actions/download-artifact@v4
        with:
          name: image-root
          path: build
      - run: tar -xf build/image-root.tar -C build && make check-artifacts TAG="$GITHUB_REF_NAME" IMAGE_ROOT=build/image-root
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/artifacts
          if-no-files-found: error

  attach:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: |
          sha256sum --check SHA256SUMS
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Synod ${GITHUB_REF_NAME#v}" \
              --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          gh release upload "$GITHUB_REF_NAME" --clobber ./*
