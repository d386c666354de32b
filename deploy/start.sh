#!/bin/sh
# Runs the processes of this folder, which `cachectl init` wrote, in the foreground and without systemd.
# A meta peer keeps its data in ./data. SIGTERM stops them all.
# With arguments, it runs only those roles: ./start.sh meta
set -eu
cd "$(dirname "$0")"
pids=

fail() {
  echo "$1" >&2
  exit 1
}

[ -f ca.crt ] || fail 'Run this script from a folder that `cachectl init` wrote.'
for role in "$@"; do
  [ -f "$role.yaml" ] || fail "This machine has no role '$role': there is no $role.yaml."
done

start() {
  role=$1
  shift
  [ -f "$role.yaml" ] || return 0
  (
    set -a
    . "./$role.env"
    exec cachectl "$role" start --config "$role.yaml" "$@"
  ) &
  pids="$pids $!"
}

trap 'kill $pids 2>/dev/null || true; wait; exit 0' INT TERM
[ $# -gt 0 ] || set -- meta node proxy
for role in "$@"; do
  if [ "$role" = meta ]; then start meta --data-dir data; else start "$role"; fi
done

status=0
for pid in $pids; do wait "$pid" || status=$?; done
exit "$status"
