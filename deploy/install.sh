#!/bin/sh
# Installs this folder, which `cachectl init` wrote, in /etc/cachectl, and starts its systemd services.
# Run it as root. With DESTDIR set, it only copies the files below that directory.
set -eu
cd "$(dirname "$0")"
config="${DESTDIR:-}/etc/cachectl"
units="${DESTDIR:-}/etc/systemd/system"

fail() {
  echo "$1" >&2
  exit 1
}

[ -f ca.crt ] || fail 'Run this script from a folder that `cachectl init` wrote.'
for file in *.yaml *.env *.crt *.key *.service; do
  case $file in *.service) target="$units/$file" ;; *) target="$config/$file" ;; esac
  if [ -e "$target" ] && ! cmp -s "$file" "$target"; then
    fail "$target exists with other contents, so nothing was installed. To replace it, remove it first."
  fi
done

if [ -n "${DESTDIR:-}" ]; then
  group=$(id -g)
else
  [ "$(id -u)" = 0 ] || fail 'Run this script as root.'
  [ -d /run/systemd/system ] || fail 'systemd is not running, so nothing was installed. Run ./start.sh instead.'
  # The PATH of the services. After a plain `su`, root's own lacks the sbin directories.
  PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  group=cachectl
  getent group cachectl >/dev/null || groupadd --system cachectl
  id cachectl >/dev/null 2>&1 || useradd --system --gid cachectl --shell /usr/sbin/nologin cachectl
  # Root could also run an installation that is under /root, or was made with a strict umask.
  (cd / && runuser -u cachectl -- env -i PATH="$PATH" cachectl version >/dev/null) ||
    fail 'The user cachectl cannot run cachectl. Install Node.js and cachectl system-wide: umask 022; npm install -g ./cachectl-VERSION.tgz'
fi

mkdir -p "$units"
install -d -m 750 -g "$group" "$config"
install -m 640 -g "$group" ./*.yaml ./*.crt ./*.key "$config"
# systemd reads these before it switches to the service's user.
install -m 600 ./*.env "$config"
install -m 644 ./*.service "$units"

[ -z "${DESTDIR:-}" ] || exit 0
systemctl daemon-reload
systemctl enable --now cachectl-*.service
echo "Started. A service that fails is restarted every second, so check the log: journalctl -u 'cachectl-*'"
