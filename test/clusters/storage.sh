#!/usr/bin/env bash
# Small real storage systems, each in namespaces of its own with only loopback. Needs root.
#   File systems, mounted twice as /mnt/1 and /mnt/2: cephfs, sshfs
#   S3 at http://127.0.0.1:9000, with the bucket "bench": garage, rclone, swift
#   storage.sh NAME up           installs it from Debian or conda-forge if it is missing, and starts it
#   storage.sh NAME run CMD ...  runs a command beside it, in the current folder, with the AWS variables set
#   storage.sh NAME s3 PATH ...  sends a signed request with curl, such as: s3 'bench?uploads='
#   storage.sh NAME down         ends everything and removes the state folder (with data and logs)
# LAB=name keeps several labs apart. storage/NAME.sh defines `install_server`, and `start_server`, which runs in the state folder.
set -euo pipefail
self=$(realpath "$0")
source "${self%/*}/common.sh"

name=${1:-}
recipe=${self%/*}/storage/$name.sh
[ -f "$recipe" ] || usage "$self"

dir=${LAB_DIR:-/var/tmp/${LAB:-lab}$name}
programs=${LAB_PROGRAMS:-/var/tmp/paceline-$name-programs}
PATH=$programs/bin:$PATH

# The user's own settings stay out. Garage only takes keys of this form.
unset "${!AWS_@}"
export AWS_ACCESS_KEY_ID=GK000000000000000000000001
export AWS_SECRET_ACCESS_KEY=$(printf '%064d' 1)
export AWS_ENDPOINT_URL=http://127.0.0.1:9000
export AWS_REGION=us-east-1
export AWS_EC2_METADATA_DISABLED=true
source "$recipe"

# --- For the files in storage/ ---

# Installs a package of conda-forge if it is missing. Another lab may be doing the same.
need_from_conda() {
  (
    flock 9
    [ ! -e "$programs/complete-$1" ] || exit 0
    micromamba create -q -y -p "$programs" -c conda-forge "$1" 9<&-
    touch "$programs/complete-$1"
  ) 9<"$recipe"
}

daemon() { setsid -f "$@" &>>"$dir/server.log" </dev/null; }

listens() { [ -n "$(ss -Hltn "sport = :$1")" ]; }

# The key is in the URL because Swift's has a colon, which --user can't take.
s3() {
  curl -fsS --noproxy '*' --aws-sigv4 "aws:amz:$AWS_REGION:s3" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    "http://${AWS_ACCESS_KEY_ID/:/%3A}:$AWS_SECRET_ACCESS_KEY@127.0.0.1:9000/$1" "${@:2}"
}

# --- The commands ---

up() {
  [ ! -e "$dir" ] || fail "$dir exists: run down first"
  need iproute2 curl
  install_server

  mkdir "$dir" "$dir/data"
  setsid -f unshare --net --mount --pid --fork "$self" "$name" boot "$dir/pid" &>"$dir/boot.log" </dev/null
  await test -s "$dir/pid"
  "$self" "$name" start &>>"$dir/boot.log" </dev/null || fail "$(tail "$dir"/*.log)"
}

# The first process. /proc is still the machine's, so it tells the number by which to end everything.
boot() {
  [ $$ = 1 ] || fail 'only up calls boot'
  local pid_file=$1 pid
  read -r pid _ </proc/self/stat

  mount -t proc proc /proc
  for folder in /run /mnt; do mount -t tmpfs -o mode=755 tmpfs $folder; done
  mkdir /mnt/{1,2} /run/storage-lab
  ip link set lo up

  echo "$pid" >"$pid_file"
  while :; do sleep 3600; done
}

# Outside the namespaces, repeats this call of the script inside them.
enter_lab() {
  [ ! -e /run/storage-lab ] || return 0

  local pid
  pid=$(lab_pid) || fail "$name is not running"
  exec nsenter -t "$pid" -n -m -p --wdns="$PWD" "$self" "$@"
}

down() {
  local pid
  if pid=$(lab_pid); then
    kill -KILL "$pid"
    # It only goes after all other processes of its namespace, which may still write until then.
    await test ! -e "/proc/$pid"
  fi
  [ ! -f "$dir/boot.log" ] || rm -rf "$dir"
}

case "${2:-}" in
  up) up ;;
  boot) boot "$3" ;;
  down) down ;;

  start | run | s3) enter_lab "$@" ;;&
  start)
    cd "$dir"
    start_server ;;
  run) exec "${@:3}" ;;
  s3) s3 "${@:3}" ;;
  *) usage "$self" ;;
esac
