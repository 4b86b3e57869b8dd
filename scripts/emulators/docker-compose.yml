# Starts one of two emulators on 127.0.0.1:4566: `npm run localstack`, or `npm run localstack -- ministack`.
# This file is untested: neither image has been started from it yet.
name: lanekeeper
services:
  # This is the last image that needs no account.
  localstack:
    profiles: [localstack]
    image: localstack/localstack:4.14.0
    ports: ["127.0.0.1:4566:4566"]
    environment:
      DISABLE_EVENTS: "1"
    volumes:
      # Functions run in containers of their own, which LocalStack starts.
      - /var/run/docker.sock:/var/run/docker.sock
    healthcheck:
      test: [CMD, curl, -sf, "http://127.0.0.1:4566/_localstack/health"]
      interval: 2s
      retries: 60

  # This image's name comes from MiniStack's page on PyPI.
  ministack:
    profiles: [ministack]
    image: ministackorg/ministack:1.6.4
    ports: ["127.0.0.1:4566:4566"]
    environment:
      MINISTACK_HOST: 127.0.0.1
      IOT_MTLS_ENABLED: "0"
    healthcheck:
      test:
        [
          CMD,
          python3,
          -c,
          "import urllib.request as r; r.urlopen('http://127.0.0.1:4566/_ministack/health')",
        ]
      interval: 2s
      retries: 60
