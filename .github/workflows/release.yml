# Every step is one of deploy/packages/release.ts. deploy/packages/README.md explains how to release.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

concurrency: release

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm run release -- check audit
      - run: npm test
      - run: npm test -- --group slow

  # Each architecture builds its own packages, so that they contain its code cache.
  packages:
    needs: check
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: sudo apt-get update && sudo apt-get install -y buildah debian-archive-keyring mmdebstrap rpm
      - run: npm ci
      # As root, because the files in the image have several owners.
      - run: sudo env "PATH=$PATH" GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory "GIT_CONFIG_VALUE_0=$PWD" npm run release -- packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: dist/packages/
          if-no-files-found: error

  publish:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    environment: release
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
          registry-url: https://registry.npmjs.org
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: sudo apt-get update && sudo apt-get install -y apt-utils buildah createrepo-c rpm skopeo
      - uses: actions/download-artifact@v5
        with:
          pattern: packages-*
          path: dist/packages/
          merge-multiple: true
      - run: npm run release -- assemble
      - run: npm run release -- repositories
        env:
          RELEASE_SIGNING_KEY: ${{ secrets.RELEASE_SIGNING_KEY }}
          RELEASE_SIGNING_PASSPHRASE: ${{ secrets.RELEASE_SIGNING_PASSPHRASE }}
      - uses: actions/upload-artifact@v4
        with:
          name: repositories
          path: dist/repositories/
          overwrite: true
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          npm run release -- publish
