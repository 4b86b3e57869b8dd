name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      contents: read
      # npm uses this token for provenance and trusted publishing.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - run: npm run release:check
      # The install script of the package `node` downloads a binary that the lockfile does not cover.
      - run: npm ci --ignore-scripts
      # The first version is published by hand, before its tag is pushed.
      - id: published
        run: echo "version=$(npm view ".@${GITHUB_REF_NAME#v}" version)" >> "$GITHUB_OUTPUT"
      # npm refuses a prerelease, such as v1.0.0-rc.1, without a tag.
      - if: steps.published.outputs.version == ''
        run: npm publish --provenance ${{ contains(github.ref_name, '-') && '--tag next' || '' }}
