#!/usr/bin/env bash
# A real SMB: Samba and Linux's own clients. It has the commands of guest.sh.
# Mount options to try: nobrl or cache=loose or cache=none,actimeo=0 or hard.
set -euo pipefail
protocol=smb
installed=(samba cifs-utils procps)
unpacked=()
settings=()
source "$(dirname "$(realpath "$0")")/guest.sh"

password=benchsecret

set_up() {
  # The kernel loads the client's ciphers and character sets when it mounts.
  printf '#!/bin/sh\nexec %s -d %q "$@"\n' "$(command -v modprobe)" "$programs" >/run/modprobe
  chmod +x /run/modprobe
  echo /run/modprobe >/proc/sys/kernel/modprobe
  /run/modprobe cifs

  for folder in /var/{lib,cache,log}/samba; do on 0 mount -t tmpfs -o mode=755 tmpfs "$folder"; done
  on 0 mkdir /var/lib/samba/private /run/samba
  cat >/etc/samba/smb.conf <<END
[global]
load printers = no
disable spoolss = yes
smb ports = 445

[share]
path = /mnt/server
read only = no
END

  echo 'bench:x:1999:65534::/:/bin/false' >>/etc/passwd
  printf '%s\n' $password $password | on 0 smbpasswd -s -a bench
}

start_server() {
  daemon smbd --foreground --no-process-group --debug-stdout
  # A socket listens (0A) on port 445 (01BD).
  await on 0 grep -q ':01BD 00000000:0000 0A' /proc/net/tcp
  ip link set port0 master switch0
}

server_ended() { ! pgrep -g "$(</run/server)" -r R,S,D; }

# Samba has a process for each client, so the signal goes to its whole group.
end_server() {
  kill "-$1" -- "-$(</run/server)"
  await server_ended
  rm /run/server
}

stop_server() { end_server TERM; }

crash_server() { end_server KILL; }

mount_client() { on "$1" mount.cifs //server/share "/mnt/$1" -o "username=bench,password=$password${2:+,$2}"; }

main "$@"
