# Publishes the packages, the archives, the image and the chart of a tag. docs/internals/contributing.md says what to set up first.
# Everything is built and tested before anything is published. A job that builds may only read, and a job that publishes runs no code from the repository.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

defaults:
  run:
    shell: bash

jobs:
  names:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    outputs:
      version: ${{ steps.names.outputs.version }}
      registry: ${{ steps.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Reject a tag that does not match the version
        id: names
        run: |
          version=$(.ci/check-tag.sh "$GITHUB_REF_NAME")
          # Image names must be lowercase.
          printf '%s\n' "version=$version" "registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_OUTPUT"

  # Uploads the `make dist` archive for each platform, after running a cluster with it.
  ci:
    needs: names
    permissions:
      contents: read
    uses: ./.github/workflows/ci.yml

  packages:
    needs: names
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Build the packages, with their repository link and Source Link
        run: .ci/pack-for-release.sh "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v6
        with:
          name: packages
          path: artifacts/packages
          if-no-files-found: error

  image:
    needs: names
    strategy:
      matrix:
        # The native binary is linked on its own architecture.
        include:
          - { os: ubuntu-24.04, arch: amd64 }
          - { os: ubuntu-24.04-arm, arch: arm64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    permissions:
      contents: read
    env:
      IMAGE: ${{ needs.names.outputs.registry }}/dengine:${{ needs.names.outputs.version }}-${{ matrix.arch }}
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: |
          docker build -f examples/deployment/Dockerfile -t "$IMAGE" --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm "$IMAGE" --version
          docker save -o "image-$ARCH.tar" "$IMAGE"
      - uses: actions/upload-artifact@v6
        with:
          name: registry-${{ matrix.arch }}
          path: image-${{ matrix.arch }}.tar
          if-no-files-found: error

  chart:
    needs: names
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    env:
      REGISTRY: ${{ needs.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Pack the chart, with the published image as its default
        run: |
          sed -i "s|^image: dengine:|image: $REGISTRY/dengine:|" examples/deployment/chart/values.yaml
          helm package examples/deployment/chart --destination artifacts/chart
      - uses: actions/upload-artifact@v6
        with:
          name: registry-chart
          path: artifacts/chart
          if-no-files-found: error

  # This runs first because it is the most likely to be rejected: only NuGet needs an account, and package names that are available.
  publish-packages:
    needs: [ci, packages, image, chart]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: packages
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: NuGet/login@v1
        id: login
        with:
          user: ${{ vars.NUGET_USER }}
      # The symbols go with each package. A retry skips the packages that are already pushed.
      - run: dotnet nuget push '*.nupkg' --source https://api.nuget.org/v3/index.json --api-key "$KEY" --skip-duplicate
        env:
          KEY: ${{ steps.login.outputs.NUGET_API_KEY }}

  publish-image-and-chart:
    needs: [names, publish-packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      packages: write
    env:
      REGISTRY: ${{ needs.names.outputs.registry }}
      VERSION: ${{ needs.names.outputs.version }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: registry-*
          merge-multiple: true
      - name: Log in
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: |
          image=$REGISTRY/dengine:$VERSION
          for arch in amd64 arm64; do
            docker load -i "image-$arch.tar"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          helm push "dengine-$VERSION.tgz" "oci://$REGISTRY/charts"

  # This runs last, because the release page announces everything else.
  publish-archives:
    needs: [names, publish-image-and-chart]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: dengine-*
      - run: |
          cat dengine-*/SHA256SUMS >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" dengine-*/*.gz SHA256SUMS --verify-tag --title "DEngine $VERSION" \
            --notes "[The changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md) lists the changes, and links to the upgrade steps."
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          VERSION: ${{ needs.names.outputs.version }}
