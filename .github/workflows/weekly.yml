# Runs the choices of scripts/choices.ts that CI leaves out, so that none of them breaks unnoticed. It hasn't run yet.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  run:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run test:suite -- mutation
          - npm run test:suite -- model
          - npm run test:suite -- scale
          - npm run test:suite -- long-job
          - npm run test:suite -- docker
          - npm run test:suite -- coverage
          - npm run simulate -- mutants
          - npm run simulate -- retention
          # CI runs a smaller size of these three.
          - npm run test:suite -- kill
          - npm run simulate -- faults
          - npm run simulate -- faults --scenario debounce
          - npm run simulate -- faults --scenario tenants
          - npm run simulate -- faults --scenario schedules
          # These only have to work. Their timings and files are thrown away.
          - npm run bench -- batch
          - npm run bench -- cold
          - npm run bench -- deadline
          - npm run bench -- debounce
          - npm run bench -- latency
          - npm run bench -- postgres
          - npm run bench -- schedules
          - npm run bench -- tenants
          - npm run bench -- worker
          - npm run docs -- costs && npm run docs -- settings && npm run docs -- telemetry && npm run docs -- pictures
          - npm run check -- pull-request
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends postgresql pgbouncer fonts-liberation
      - run: npm ci
      - run: ${{ matrix.command }}
