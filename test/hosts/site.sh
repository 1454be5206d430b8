#!/usr/bin/env bash
# A cluster as users have it: a laptop, and hosts h1, h2, ... with sshd, the users ann and bob, and a shared /mnt/bench. Each machine has its own
# network, name, processes, /etc, boot ID and uptime, and nothing leads outside. Needs root, openssh-server and nftables. SITE names the lab's folder.
#   site.sh up N [TRAIT ...]      a trait is NAME[=VALUE][@h1,h2]; without @, all hosts have it. `site.sh traits` lists them
#   site.sh run laptop CMD ...    in the current folder, with this machine's files. There, "ssh h1" logs in as ann
#   site.sh run h2 CMD ...        as ann in her home, or as in root@h2 and bob@h2
#   site.sh cut MACHINE NIC       drops the packets of its eth0 or eth1 without a word; "site.sh heal" ends all cuts
#   site.sh down                  ends all processes of the lab, and removes its folder
# eth0 is 10.1.0.N, and eth1 is 10.2.0.N. N is 100 for the laptop, 200 for "jump", and 250 for "store", which is for servers and is used like the laptop.
set -eu
SYSTEM_PATH=/usr/sbin:/usr/bin:/sbin:/bin
# Hosts have it at /mnt/checkout, for commands that a user starts there.
CHECKOUT=$(cd "$(dirname "$0")/../.." && pwd)

# Traits of a host. $1: the host, $2: the value.
host_firewall() { # admits only SSH, and the port VALUE; rejects the rest, as firewalld does
  filter "$1" "$2" 'reject with icmpx admin-prohibited'
}
host_security-group() { # the same, but drops the rest, as clouds do
  filter "$1" "$2" drop
}
host_docker() { # docker0 and virbr0, with the same addresses on every host
  local net
  for net in docker0:172.17.0.1/16 virbr0:192.168.122.1/24; do
    on "$1" sh -ec 'ip link add $0 up type bridge; ip link add v$0 up master $0 type veth peer name c$0; ip link set c$0 up; ip addr add $1 dev $0' "${net%:*}" "${net#*:}"
  done
}
host_storage-net() { # eth1, on a second network with "store"; VALUE limits it, as in 20mbit
  plug "$1" eth1 "${1#h}"
  [ -n "$2" ] || return 0
  on "$1" tc qdisc add dev eth1 root tbf rate "$2" burst 64k latency 300ms
  on switch tc qdisc add dev "$1-eth1" root tbf rate "$2" burst 64k latency 300ms
}
host_rails() { # after storage-net: VALUE more subnets on eth1, as with multipath or on GPU servers: 10.101.0.N and up
  on "$1" sh -ec 'for rail in $(seq 101 $((100 + $0))); do ip addr add 10.$rail.0.$1/24 dev eth1; done' "$2" "${1#h}"
}
host_jumbo() { # the NIC VALUE has an MTU of 9000, and the switch drops such frames
  on "$1" ip link set "${2:-eth0}" mtu 9000 gso_max_segs 1
}
host_far() { # at a second site, with a round trip of VALUE ms
  on switch test -e /sys/class/net/far || long_line "${2:-80}"
  on switch ip link set "$1-eth0" master far
}
host_clone() { # the host name VALUE, and the same machine ID as other clones
  on "$1" hostname "${2:-localhost.localdomain}"
  printf '%032d\n' 1 | put "$1" /etc/machine-id
}
host_own-name-is-loopback() { # its name means 127.0.1.1 there, as on Debian
  on "$1" sed -i "s/.* $1\$/127.0.1.1 $1/" /etc/hosts
}
host_clock() { # off by VALUE, as in +7m, in SSH sessions; needs libfaketime
  host_env "$1" "LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketimeMT.so.1) FAKETIME=$2 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1"
}
host_env() { # a variable of SSH sessions, as in env=http_proxy=http://store:3128
  on "$1" sed -i "/^SetEnv/s|\$| $2|" /etc/ssh/sshd_config
}
host_sshd() { # a line for sshd, as in "sshd=AllowTcpForwarding no"; also @jump
  on "$1" sed -i "1i $2" /etc/ssh/sshd_config
}
host_bashrc() { # a line for ann's .bashrc, as in "bashrc=ulimit -u 100"
  echo "$2" | add "$1" /home/ann/.bashrc
}
host_shell() { # ann's login shell, as in shell=tcsh
  local shell
  shell=$(PATH=$SYSTEM_PATH command -v "$2") || { echo "site.sh: install $2" >&2; return 1; }
  on "$1" sed -i "/^ann:/s|/bin/bash|$shell|" /etc/passwd
}
host_uid() { # ann's user and group have the number VALUE
  on "$1" sh -ec "sed -i '/^ann:/s/41000/$2/g' /etc/passwd /etc/group; chown -R ann: /home/ann"
}
host_home() { # VALUE: shared (that of h1), ro, noexec, or a size such as 100m
  case $2 in
    shared) on "$1" mount --bind /mnt/site/h1/home /home ;;
    ro | noexec) on "$1" mount -o "remount,bind,$2" /home ;;
    *) on "$1" sh -ec "mount -t tmpfs -o size=$2,mode=700 home /home/ann; chown ann: /home/ann" ;;
  esac
}
host_tmp() { # VALUE: ro or noexec
  on "$1" mount -o "remount,$2" /tmp
}
host_password() { # takes no keys, only the password "made-up"; also @jump
  host_sshd "$1" 'PubkeyAuthentication no'
  on "$1" sed -i "s|^ann:\*|ann:$(openssl passwd -6 made-up)|" /etc/shadow
}
host_pam() { # PAM asks the questions, and pam_faillock counts wrong answers; VALUE is a first line for its configuration; also @jump
  host_sshd "$1" 'UsePAM yes'
  on "$1" mkdir -p /run/faillock
  printf '%s\n' "$2" 'auth requisite pam_faillock.so preauth' 'auth sufficient pam_unix.so nodelay' 'auth [default=die] pam_faillock.so authfail' \
    'account required pam_unix.so' 'session required pam_permit.so' | put "$1" /etc/pam.d/sshd
}
host_unknown-key() { # the laptop has never seen its host key
  sed -i "s/^/!$1,/" "$SITE/laptop/home/.ssh/known_hosts"
}
host_group() { # ann is also in the group with the number VALUE
  echo "team:x:$2:ann" | add "$1" /etc/group
}
host_off() { # doesn't answer
  cut_nic "$1" eth0
}

# Traits of the whole site. $1: the value.
site_jump() { # the laptop reaches only "jump", and its SSH configuration has ProxyJump
  machine jump 200
  servers+=(jump)
  on laptop sh -ec 'ip addr flush dev eth0; ip addr add 192.168.1.100/24 dev eth0; sed -i "/^10\./d" /etc/hosts; echo 192.168.1.200 jump >> /etc/hosts'
  on jump ip addr add 192.168.1.200/24 dev eth0
  printf 'Host h*\n  ProxyJump jump\nHost *\n' >> "$SITE/laptop/home/.ssh/config"
}
site_ipv6-only() { # eth0 has only fd00:1::N
  local name
  for name in laptop store "${servers[@]}"; do
    on "$name" sh -ec 'ip -4 addr flush dev eth0; sed -i "s/^10\.1\.0\./fd00:1::/" /etc/hosts
      ip addr add "$(sed -n "s/ $0\$//p" /etc/hosts)/64" dev eth0 nodad' "$name"
  done
}
site_multicast() { # the switch passes on multicast DNS
  on switch nft flush chain bridge lab multicast
}
site_ssh-config() { # a line for the laptop's SSH configuration
  echo "  $1" >> "$SITE/laptop/home/.ssh/config"
}

pid_of() { cat "$SITE/$1/pid"; }
on() { nsenter --target "$(pid_of "$1")" --net --mount --uts --pid --time env -i PATH=$SYSTEM_PATH "${@:2}"; }
put() { on "$1" sh -c 'rm -f "$0"; cat > "$0"' "$2"; }
add() { on "$1" sh -c 'cat >> "$0"' "$2"; }
cut_nic() { on switch nft "add rule bridge lab cut iifname $1-$2 drop; add rule bridge lab cut oifname $1-$2 drop"; }

wait_for() {
  for _ in $(seq 300); do "$@" && return; sleep 0.05; done
  echo "site.sh: waited in vain for: $*" >&2
  return 1
}

filter() {
  on "$1" nft "table inet host { chain input { type filter hook input priority 0; ct state established,related accept; iif lo accept;
    meta l4proto { icmp, icmpv6 } accept; tcp dport { 22, ${2:-22} } accept; $3; }; }"
}

plug() {
  on switch ip link add "$1-$2" up master "net${2#eth}" type veth peer name "$2"
  nsenter --target "$(pid_of switch)" --net ip link set "$2" netns "$(pid_of "$1")"
  on "$1" sh -ec "ip addr add 10.$((${2#eth} + 1)).0.$3/24 dev $2; ip link set $2 up"
}

# Many kernels lack netem, so a program holds back the frames between two bridges.
long_line() {
  on switch python3 -c '
import collections, fcntl, os, select, struct, sys, time
ends, held = [os.open("/dev/net/tun", os.O_RDWR) for _ in range(2)], collections.deque()
for at, end in enumerate(ends): fcntl.ioctl(end, 0x400454CA, struct.pack("16sH", b"line%d" % at, 0x1002))
os.system("ip link add far up type bridge; ip link set line0 up master net0; ip link set line1 up master far")
while True:
    for end in select.select(ends, [], [], max(0, held[0][0] - time.monotonic()) if held else None)[0]:
        held.append((time.monotonic() + int(sys.argv[1]) / 2000, sum(ends) - end, os.read(end, 65536)))
    while held and held[0][0] <= time.monotonic(): os.write(*held.popleft()[1:])' "$1" &> "$SITE/switch/log" &
  wait_for on switch test -e /sys/class/net/far/brif/line1
}

# A machine lasts as long as its first process: two hours at most.
boot() {
  mkdir -p "$SITE/$1"/{home,layer}
  cat /proc/sys/kernel/random/uuid > "$SITE/$1/boot"
  setsid unshare --net --mount --uts --pid --time --monotonic $RANDOM --fork bash -ec '
    read -r pid _ < /proc/self/stat; cd "$0"
    mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs -o mode=755 run /run; mount --bind boot /proc/sys/kernel/random/boot_id
    mount -t tmpfs layer layer; mkdir layer/{new,work}; mount -t overlay -o lowerdir=/etc,upperdir=layer/new,workdir=layer/work etc /etc
    hostname "$1"; ip link set lo up; echo "$pid" > pid; sleep 7200 & wait' "$SITE/$1" "$1" < /dev/null &> "$SITE/$1/log" &
  wait_for test -s "$SITE/$1/pid"
}

machine() {
  boot "$1"
  plug "$1" eth0 "$2"
  on "$1" sh -ec 'cp --remove-destination -r "$0/etc/." /etc; tr -d - < "$0/$1/boot" > /etc/machine-id; ip route add default via 10.1.0.254' "$SITE" "$1"
  case $1 in laptop | store) return ;; esac
  on "$1" bash -ec 'mkdir -p /run/sshd /run/mnt/{site,bench,checkout}; mount --bind "$0" /run/mnt/site; mount --bind "$0/bench" /run/mnt/bench
    mount --bind -o ro "$2" /run/mnt/checkout
    mount --rbind /run/mnt /mnt; mount --bind "/mnt/site/$1/home" /home
    for folder in /tmp /var/tmp /dev/shm; do mount -t tmpfs temp $folder; done
    for user in ann bob; do install -d -m 700 -o $user -g $user /home/$user; done' "$SITE" "$1" "$CHECKOUT"
}

write_files() {
  local etc=$SITE/etc ssh=$SITE/laptop/home/.ssh name
  mkdir -p "$etc/ssh" "$ssh"
  mkdir -m 1777 "$SITE/bench"
  ssh-keygen -q -t ed25519 -N '' -C lab -f "$ssh/id_ed25519"
  ssh-keygen -q -t ed25519 -N '' -C lab -f "$etc/ssh/lab_key"
  cp "$ssh/id_ed25519.pub" "$etc/ssh/lab_users"
  echo "* $(cat "$etc/ssh/lab_key.pub")" > "$ssh/known_hosts"
  printf 'Host *\n  User ann\n' > "$ssh/config"
  printf '%s\n' 'HostKey /etc/ssh/lab_key' 'AuthorizedKeysFile /etc/ssh/lab_users' 'StrictModes no' 'UsePAM no' 'Subsystem sftp internal-sftp' \
    'SetEnv AWS_EC2_METADATA_DISABLED=true' > "$etc/ssh/sshd_config"
  printf '%s\n' "root:x:0:0::$SITE/laptop/home:/bin/bash" sshd:x:99:99::/run/sshd:/bin/false ann:x:41000:41000::/home/ann:/bin/bash \
    bob:x:42000:42000::/home/bob:/bin/bash > "$etc/passwd"
  printf '%s\n' root:x:0: tty:x:5: ann:x:41000: bob:x:42000: > "$etc/group"
  printf '%s:*:20000::::::\n' root ann bob > "$etc/shadow"
  printf '%s: files\n' passwd group shadow hosts > "$etc/nsswitch.conf"
  echo 'nameserver 127.0.0.1' > "$etc/resolv.conf"
  touch "$etc"/{machine-id,bash.bashrc,environment,ssh/ssh_config}
  printf '%s\n' '127.0.0.1 localhost' '10.1.0.100 laptop' '10.1.0.200 jump' '10.1.0.250 store' > "$etc/hosts"
  for name in "${hosts[@]}"; do echo "10.1.0.${name#h} $name"; done >> "$etc/hosts"
}

up() {
  local name trait value some
  umask 022
  mapfile -t hosts < <(seq -f h%g "$1")
  servers=("${hosts[@]}")
  mkdir "$SITE"
  write_files
  boot switch
  on switch sh -ec 'for net in net0 net1; do ip link add $net up type bridge mcast_snooping 0; done; ip addr add 10.1.0.254/24 dev net0'
  on switch nft 'table bridge lab { chain cut { type filter hook forward priority 0; }; chain multicast { type filter hook forward priority 1; udp dport 5353 drop; }; }'
  machine laptop 100
  machine store 250
  plug store eth1 250
  for name in "${hosts[@]}"; do machine "$name" "${name#h}"; done
  for trait in "${@:2}"; do
    some=${hosts[*]} value=
    [[ $trait != *@* ]] || some=${trait##*@} trait=${trait%@*}
    [[ $trait != *=* ]] || value=${trait#*=} trait=${trait%%=*}
    if declare -F "site_$trait" > /dev/null; then "site_$trait" "$value"; else for name in ${some//,/ }; do "host_$trait" "$name" "$value"; done; fi
  done
  for name in "${servers[@]}"; do on "$name" /usr/sbin/sshd -E /run/sshd.log; done
  for name in "${servers[@]}"; do wait_for on "$name" test -s /run/sshd.pid; done
}

run() {
  local name=${1#*@} user=ann
  [[ $1 != *@* ]] || user=${1%@*}
  case $user@$name in
    *@laptop | *@store) on "$name" env -C "$PWD" PATH="$PATH" HOME="$SITE/$name/home" TMPDIR=/run AWS_EC2_METADATA_DISABLED=true "${@:2}" ;;
    root@*) on "$name" "${@:2}" ;;
    *) on "$name" setpriv --reuid "$user" --regid "$user" --clear-groups env -C "/home/$user" HOME="/home/$user" AWS_EC2_METADATA_DISABLED=true "${@:2}" ;;
  esac
}

down() {
  local file pid
  [ -e "$SITE/etc/ssh/lab_key" ] || return 0
  for file in "$SITE"/*/pid; do
    # The number may belong to another process by now.
    pid=$(cat "$file") && grep -qsF "${file%/pid}" "/proc/$pid/cmdline" && kill -KILL "$pid" && wait_for test ! -e "/proc/$pid" || true
  done
  rm -rf "$SITE"
}

case ${1:-} in up | run | down | cut | heal) SITE=$(realpath -m "${SITE:?must name a folder for the lab}") ;; esac
case ${1:-} in
  up | run | down) "$@" ;;
  cut) cut_nic "$2" "$3" ;;
  heal) on switch nft flush chain bridge lab cut ;;
  traits) sed -nE 's/^(host|site)_(.*)\(\) \{ # /\2: /p' "$0" ;;
  *) sed -n '2,9p' "$0"; exit 2 ;;
esac
