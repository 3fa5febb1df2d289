name: Release

# A tag publishes a release. A manual run only builds its files. See docs/internals/releasing.md.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  build:
    name: Build for ${{ matrix.target }}
    strategy:
      matrix:
        # An image contains the C libraries of the machine that builds it, so each target needs its own runner.
        include:
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu, steps: archives images }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu, steps: archives images }
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-musl, steps: archives }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl, steps: archives }
          - { os: macos-15-intel, target: x86_64-apple-darwin, steps: archives }
          - { os: macos-15, target: aarch64-apple-darwin, steps: archives }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 120
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that Cargo.toml has the tag's version and this repository, and that the changelog has its date
        if: github.event_name == 'push'
        run: |
          grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
          grep -Fx "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\"" Cargo.toml
          grep -Ex "## ${GITHUB_REF_NAME#v} \([0-9-]{10}\)" CHANGELOG.md
      - uses: actions/setup-python@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: rustup toolchain install
      - if: runner.os == 'Linux'
        run: sudo apt-get update -qq && sudo apt-get install -qq busybox-static
      - run: cargo xtask dist ${{ matrix.steps }} --target ${{ matrix.target }}
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.target }}
          path: target/dist/ottla-*
          if-no-files-found: error

  assemble:
    name: Build the packages and checksums
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
      - uses: ./.github/actions/java
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          pattern: "*-*-*"
          merge-multiple: true
          path: target/dist
      - run: rustup toolchain install
      - run: cargo xtask dist packages
      - run: cargo xtask web
      # ottla-console contains the web bundle, which Git ignores.
      - run: cargo publish --workspace --locked --allow-dirty --dry-run
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/dist
      - uses: actions/upload-artifact@v7
        with:
          name: web
          path: web/dist

  # The remaining jobs hold credentials, so they compile nothing and run no code from dependencies.
  github:
    name: Publish on GitHub
    if: github.event_name == 'push'
    needs: assemble
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - uses: actions/attest-build-provenance@v4
        with:
          subject-checksums: SHA256SUMS
      - run: |
          changelog=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md
          awk '{ print $2 }' SHA256SUMS | xargs gh release create "$GITHUB_REF_NAME" --verify-tag \
            --title "Ottla ${GITHUB_REF_NAME#v}" --notes "See the [changelog]($changelog)." SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

  images:
    name: Publish on GHCR
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: |
          version=${GITHUB_REF_NAME#v}
          for name in ottla ottla-compat; do
            image=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/$name
            for arch in x86_64 aarch64; do
              docker load --input "$name-$version-image-$arch.tar"
              docker tag "localhost/$name:$version" "$image:$version-$arch"
              docker push "$image:$version-$arch"
            done
            tags=(--tag "$image:$version" --tag "$image:latest")
            # Some Testcontainers modules take the tag for a version of Confluent Platform, and need 8.0.0 for KRaft.
            [ "$name" = ottla ] || tags+=(--tag "$image:8.0.0")
            docker buildx imagetools create "${tags[@]}" "$image:$version"-{x86_64,aarch64}
          done

  pypi:
    name: Publish on PyPI
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  npm:
    name: Publish on npm
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - name: Publish the packages of the platforms, and then the one that depends on them
        run: |
          version=${GITHUB_REF_NAME#v}
          for file in ./ottla-*-"$version".tgz "./ottla-$version.tgz"; do
            name=$(tar -xOf "$file" package/package.json | jq -r .name)
            [ -n "$(npm view "$name@$version" version 2>/dev/null)" ] && continue
            npm publish "$file" --access public --provenance
          done
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}

  maven:
    name: Publish on Maven Central
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - name: Sign the artifacts
        working-directory: maven
        run: |
          gpg --batch --import <<<"$KEY"
          find . -name '*.jar' -o -name '*.pom' | while read -r file; do
            gpg --batch --pinentry-mode loopback --passphrase-fd 0 --armor --detach-sign "$file" <<<"$PASSPHRASE"
          done
          zip -qr ../bundle.zip .
        env:
          KEY: ${{ secrets.MAVEN_GPG_KEY }}
          PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}
      - name: Upload them, and wait for their validation
        run: |
          post() {
            curl --silent --show-error --fail-with-body --request POST --header "Authorization: Bearer $TOKEN" \
              "https://central.sonatype.com/api/v1/publisher/$1" "${@:2}"
          }
          id=$(post 'upload?publishingType=AUTOMATIC' --form bundle=@bundle.zip)
          while sleep 10; do
            status=$(post "status?id=$id")
            case $(jq -r .deploymentState <<<"$status") in
              PUBLISHING | PUBLISHED) break ;;
              FAILED) echo "$status" && exit 1 ;;
            esac
          done
        env:
          TOKEN: ${{ secrets.MAVEN_CENTRAL_TOKEN }}

  crates:
    name: Publish on crates.io
    needs: github
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: web
          path: web/dist
      - run: rustup toolchain install
      - name: Publish the crates that an earlier attempt has not published
        run: |
          published=()
          for name in $(cargo metadata --no-deps --format-version 1 | jq -r '.packages[].name'); do
            if cargo info --registry crates-io "$name@${GITHUB_REF_NAME#v}" &>/dev/null; then
              published+=(--exclude "$name")
            fi
          done
          cargo publish --workspace --locked --allow-dirty --no-verify "${published[@]}"
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
