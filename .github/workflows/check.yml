# SPDX-License-Identifier: GPL-2.0-or-later
name: check
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:12
      # The lab needs namespaces and taps, and User-Mode Linux keeps its memory in /dev/shm.
      options: --privileged --init --tmpfs /dev/shm:rw,exec,size=10g
    steps:
      - run: apt-get update -q && apt-get install -qy --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: tests/check
