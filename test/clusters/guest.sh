# The server and three clients run in one guest (Debian's User-mode Linux, one CPU), whatever the machine's kernel offers. Commands:
#   up [OPTIONS]       fetches Debian's packages if they are missing, boots, and mounts /mnt/1, /mnt/2 and /mnt/3. Needs root
#   run CMD ...        runs a command in the guest, in the current folder, without input. The guest sees the machine's files, except /mnt and /run
#   mount OPTIONS [N]  mounts again (all, or client N). On the server, the files are in /mnt/server
#   stop-server        stops the server in good order; clients are refused
#   kill-server        a power failure: its link goes dead, and its ext4 loses what it hasn't written
#   start-server       starts it again
#   cut N, heal N      drops all packets of client N, and lets them pass again
#   down               ends the guest and removes the state folder (with data and logs)
# All but up, run and down also work in the guest, so a plan's `during` can call them. Each client has its own address, name, caches and locks.
# The guest has no network to the outside. Its system calls are slow: take no speeds from it. LAB=name keeps several labs apart.

# nfs.sh and smb.sh set `protocol`, load this file, and call `main` after they have defined:
#   installed, unpacked   Debian's packages. Unpacked ones give the machine no services
#   settings              names of their variables that the guest needs
#   set_up, start_server, stop_server, crash_server, mount_client N OPTIONS
self=$(realpath "$0")
source "${self%/*}/common.sh"
dir=${LAB_DIR:-/tmp/${LAB:-lab}$protocol}
programs=${LAB_PROGRAMS:-/var/tmp/paceline-$protocol-programs}

is_guest() { [ -e /run/guest-settings ]; }
if is_guest; then source /run/guest-settings; fi

# --- On the machine ---

unpack() {
  rm -rf "${programs:?}/lib"
  mkdir -p "$programs/lib"
  cd "$programs"

  apt-get update -qq
  apt-get download -qq user-mode-linux "${unpacked[@]}"
  for deb in *.deb; do
    dpkg -x "$deb" .
    rm "$deb"
  done

  ln -sfn ../usr/lib/uml/modules lib/modules
  touch complete
}

up() {
  [ ! -e "$dir" ] || fail "$dir exists: run down first"
  need gcc libc6-dev kmod e2fsprogs iproute2 netbase perl-base "${installed[@]}"
  (flock 9; [ -e "$programs/complete" ] || unpack 9<&-) 9<"$self"

  mkdir -m 755 "$dir"
  mkfifo "$dir/console"
  truncate -s "${DISK:-2G}" "$dir/disk"
  mkfs.ext4 -q -E lazy_itable_init=0 "$dir/disk"
  declare -p dir programs "${settings[@]}" >"$dir/settings"
  printf '#!/bin/bash\nPATH=%q LAB_DIR=%q exec %q boot\n' "$PATH" "$dir" "$self" >"$dir/init"
  chmod +x "$dir/init"
  gcc -O2 -Wall -Wextra -Werror -shared -fPIC -o "$dir/whole-xsave.so" "${self%/*}/whole-xsave.c"

  # On one CPU, the guest's kernel and its processes take turns much faster.
  local cpu
  cpu=$(taskset -cp $$ | grep -o '[0-9]*$')
  setsid -f taskset -c "$cpu" bash -c 'echo $$ >"$0/pid"; exec "$@" <>"$0/console" &> >(cat >"$0/boot.log")' "$dir" \
    unshare --net env LD_PRELOAD="$dir/whole-xsave.so" "$programs/usr/bin/linux.uml" mem="${MEMORY:-3G}" \
    rootfstype=hostfs rw ubd0="$dir/disk" root=/dev/root init="$dir/init" uml_dir="$dir" con=null con0=fd:0,fd:1 ssl=null &>/dev/null

  await boot_is_over
  [ -e "$dir/ready" ] || fail "the guest didn't boot: $(grep -a -m 1 'Kernel panic' "$dir/boot.log")"
  run_in_guest "$self" mount "$1"
}

boot_is_over() { [ -e "$dir/ready" ] || grep -qa 'Kernel panic' "$dir/boot.log"; }

# A job is a folder with its command, output and exit code. `serve_jobs` is the other end of the console.
run_in_guest() {
  local pid job code
  pid=$(lab_pid) || fail 'the lab is not running'

  job=$(mktemp -d "$dir/job.XXXXXX")
  touch "$job/out"
  printf 'cd %q && PATH=%q exec' "$PWD" "$PATH" >"$job/command"
  printf ' %q' "$@" >>"$job/command"
  echo "start $job" >"$dir/console"

  # Ctrl-C goes to the job, and its output is shown to the end.
  trap 'echo "interrupt $job" >"$dir/console"' INT TERM
  (trap '' INT TERM; until [ -s "$job/code" ] || [ ! -e "/proc/$pid" ]; do sleep 0.1; done) &
  (trap '' INT TERM; exec tail -s 0.1 -c +1 -f --pid=$! "$job/out") &
  until wait; do :; done

  code=$(cat "$job/code" 2>/dev/null) || fail "the guest has ended; see $dir/boot.log"
  rm -r "$job"
  return "$code"
}

# Outside the guest, repeats this call of the script inside it, and exits.
enter_guest() {
  if is_guest; then return; fi

  run_in_guest "$self" "$@"
  exit
}

down() {
  local pid
  if pid=$(lab_pid); then
    kill -KILL -- "-$pid"
    await lab_ended
  fi
  [ ! -f "$dir/settings" ] || rm -rf "$dir"
}

# --- In the guest. Host 0 is the server (10.78.0.10), and 1 to 3 are the clients (10.78.0.1 to 10.78.0.3) ---

on() { nsenter -t "$(<"/run/host$1")" -n -m -u env PATH="$programs/sbin:$programs/usr/sbin:$PATH" "${@:2}"; }

check_client() { [[ $1 = [123] ]] || fail 'name client 1, 2 or 3'; }

# Starts a program on the server, in a process group of its own, and adds its number to /run/server.
daemon() {
  setsid -f nsenter -t "$(</run/host0)" -n -m -u bash -c 'echo $$ >&3; exec "$@"' daemon "$@" 3>>/run/server &>>"$dir/server.log" </dev/null
}

# The guest's first process.
boot() {
  [ $$ = 1 ] || fail 'only the guest calls boot'
  source "$dir/settings"
  mount_system

  hostname guest
  ip link set lo up
  ip link add switch0 up type bridge
  add_host 0 server 10.78.0.10
  for i in 1 2 3; do add_host "$i" "client$i" "10.78.0.$i"; done

  mount /dev/ubda /mnt/server
  chmod 1777 /mnt/server
  set_up </dev/null
  "$self" start-server </dev/null

  touch "$dir/ready"
  serve_jobs
}

mount_system() {
  mount -t proc proc /proc
  mount -t sysfs sys /sys
  mount -t cgroup2 none /sys/fs/cgroup
  mkdir -p /dev/shm /dev/pts
  mount -t devpts devpts /dev/pts
  ln -s /proc/self/fd /dev/fd
  ln -s fd/0 /dev/stdin
  ln -s fd/1 /dev/stdout
  ln -s fd/2 /dev/stderr

  for folder in /run /mnt /dev/shm; do mount -t tmpfs tmpfs $folder; done
  mount --make-shared /mnt
  mkdir /mnt/{1,2,3,server}
  cp "$dir/settings" /run/guest-settings

  # What the servers change in /etc and /var/lib stays in the guest.
  modprobe -d "$programs" -a veth bridge overlay
  for folder in /etc /var/lib; do
    mkdir -p /run/{upper,work}$folder
    mount -t overlay -o lowerdir=$folder,upperdir=/run/upper$folder,workdir=/run/work$folder overlay $folder
  done

  rm -f /etc/resolv.conf /etc/hosts
  echo 'hosts: files' >/etc/nsswitch.conf
  echo '127.0.0.1 localhost guest' >/etc/hosts
}

add_host() {
  local number=$1 name=$2 address=$3
  echo "$address $name" >>/etc/hosts

  unshare --net --uts --mount --propagation unchanged sleep infinity &
  echo $! >"/run/host$number"
  await grep -q ^sleep /proc/$!/comm

  ip link add "port$number" master switch0 up type veth peer name eth0 netns $!
  on "$number" bash -ec "hostname $name; ip link set lo up; ip addr add $address/24 dev eth0; ip link set eth0 up" </dev/null
}

serve_jobs() {
  set +e -m
  while read -r verb job; do
    case $verb in
      start)
        (HOME=/root bash "$job/command" &>>"$job/out" </dev/null; echo $? >"$job/code") &
        echo $! >"$job/pid" ;;
      interrupt) kill -INT -- "-$(<"$job/pid")" ;;
    esac
  done
}

mount_again() {
  local options=$1 clients=${2:-1 2 3}
  for i in $clients; do
    check_client "$i"
    if grep -q " /mnt/$i " /proc/mounts; then umount "/mnt/$i"; fi
    mount_client "$i" "$options"
  done
}

cut_power() {
  ip link set port0 nomaster
  # EXT4_IOC_SHUTDOWN, without a flush of data or journal.
  perl -e 'open my $disk, "<", "/mnt/server" or die $!; my $how = pack "L", 2; ioctl $disk, 0x8004587d, $how or die $!'
  crash_server

  await umount /mnt/server
  mount /dev/ubda /mnt/server
}

main() {
  case "${1:-}" in
    up) up "${2:-}" ;;
    boot) boot ;;
    run) run_in_guest "${@:2}" ;;
    down) down ;;

    mount | stop-server | kill-server | start-server | cut | heal) enter_guest "$@" ;;&
    mount) mount_again "${2:-}" "${3:-}" ;;
    stop-server) stop_server ;;
    kill-server) cut_power ;;
    start-server) [ -e /run/server ] || start_server ;;
    cut | heal) check_client "${2:-}" ;;&
    cut) ip link set "port$2" nomaster ;;
    heal) ip link set "port$2" master switch0 ;;
    *) usage "$self" "${self%/*}/guest.sh" ;;
  esac
}
