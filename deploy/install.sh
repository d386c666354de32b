#!/bin/sh
# Installs this folder, which `cachectl init` wrote, in /etc/cachectl, and starts its systemd services.
# Run it again to install a renewed certificate, a revocation list, rotated tokens, a new role or changed
# lists of meta peers.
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

target_of() {
  case $1 in *.service) echo "$units/$1" ;; *) echo "$config/$1" ;; esac
}

# A config file without its list of meta peers.
settings_of() {
  awk '/^[^ #-]/ { skip = /^(meta|peers):/ } !skip' "$1"
}

# An environment file without its tokens.
variables_of() {
  grep -Ev '^(CACHECTL_(ALT_)?(ADMIN|PEER|JOIN|META|METRICS)_TOKEN(_DIGESTS)?=|# Token change )' "$1" || true
}

change_of() {
  awk '/^# Token change / { change = $4 } END { print change + 0 }' "$1"
}

# Whether the first file differs from the second only by a later rotation of tokens.
is_rotation() {
  [ "$(change_of "$1")" -gt "$(change_of "$2")" ] && [ "$(variables_of "$1")" = "$(variables_of "$2")" ]
}

# The name of this machine's certificate, if it is installed already, for the same cluster.
installed=
for file in *.key; do
  name=${file%.key}
  if grep -qx "tls-key: $name.key" ./*.yaml && [ -e "$config/$file" ] && cmp -s ca.crt "$config/ca.crt"; then
    installed=$name
  fi
done

files=
kept=
for file in *.yaml *.env *.key *.crt *.crl *.service; do
  [ -e "$file" ] || continue
  target=$(target_of "$file")
  if [ -e "$target" ] && ! cmp -s "$file" "$target"; then
    [ -n "$installed" ] ||
      fail "$target exists with other contents, so nothing was installed. To replace it, remove it first."
    case $file in
      "$installed.key" | "$installed.crt" | ca.crl) ;;
      *.env) is_rotation "$file" "$target" || { kept="$kept $target"; continue; } ;;
      *.yaml) [ "$(settings_of "$file")" = "$(settings_of "$target")" ] || { kept="$kept $target"; continue; } ;;
      *) kept="$kept $target"; continue ;;
    esac
  fi
  files="$files $file"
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
for file in $files; do
  case $file in
    # systemd reads these before it switches to the service's user.
    *.env) install -m 600 "./$file" "$config" ;;
    *.service) install -m 644 "./$file" "$units" ;;
    *) install -m 640 -g "$group" "./$file" "$config" ;;
  esac
done

if [ -z "${DESTDIR:-}" ]; then
  systemctl daemon-reload
  systemctl enable --now cachectl-*.service
  echo "Started. A service that fails is restarted every second, so check the log: journalctl -u 'cachectl-*'"
fi
[ -z "$kept" ] || fail "Installed all but these files, which have other contents:$kept. To replace one, remove it first."
