version: 2

updates:
  - package-ecosystem: npm
    directories:
      - /
      - /docs/site
      - /scripts/large-tools
      - /test/project/aws-rules/tools
    schedule:
      interval: weekly
    # Leaves time for a hijacked release to be withdrawn.
    cooldown:
      default-days: 7
    # Keeps the ranges that users install.
    versioning-strategy: increase-if-necessary
    groups:
      # A major version gets a pull request of its own. So does each package whose results are stored or seeded.
      packages:
        patterns: ["*"]
        exclude-patterns: [canonicalize, croner, pure-rand, ulid]
        update-types: [minor, patch]
    ignore:
      # These follow the runtime of our functions.
      - dependency-name: node
        update-types: ["version-update:semver-major"]
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
