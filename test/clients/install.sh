#!/usr/bin/env bash
# Installs the SDKs for Python and Go that tests use as real clients and servers. programs.ts finds them.
# A language that is missing or fails is left out, and its tests are skipped. The exit code is 1 if one failed.
set -uo pipefail
cd "$(dirname "$0")" || exit 1
home="${XDG_CACHE_HOME:-$HOME/.cache}/raftway-test-clients"
mkdir -p "$home" || exit 1

install_python() {
  # The copy is made last. It marks a complete installation.
  cmp -s requirements.txt "$home/python/requirements.txt" && "$home/python/bin/python" -c '' && return
  python3 -m venv --clear "$home/python" &&
    "$home/python/bin/pip" install -q --disable-pip-version-check -r requirements.txt &&
    cp requirements.txt "$home/python/"
}

install_go() {
  go build -C mcp/go -buildvcs=false -o "$home/mcp-go" . || { rm -f "$home/mcp-go"; false; }
}

status=0
if command -v python3 >/dev/null; then install_python || status=1; else echo 'python3 is missing: its tests will be skipped'; fi
if command -v go >/dev/null; then install_go || status=1; else echo 'go is missing: its tests will be skipped'; fi
exit $status
