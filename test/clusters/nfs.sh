#!/usr/bin/env bash
# A real NFS: Linux's own server and clients. It has the commands of guest.sh, and two more:
#   export OPTIONS     exports again: async or root_squash or ro. Default: rw,sync,no_root_squash
#   export-mount NAME  also exports what is mounted on /mnt/server/NAME, which may be a FUSE storage
# Mount options to try: vers=3,nolock or vers=4.1,soft,timeo=10,retrans=1 or nconnect=4. Default: vers=4.2
# GRACE (for `up`) is the server's grace period, and the time after which a client that is cut off loses its locks. Default: 15 s; Linux has 90.
set -euo pipefail
protocol=nfs
installed=(libtirpc3 libwrap0 libevent-core-2.1-7 libsqlite3-0)
unpacked=(nfs-kernel-server nfs-common rpcbind)
grace=${GRACE:-15}
settings=(grace)
source "$(dirname "$(realpath "$0")")/guest.sh"

set_up() {
  modprobe -d "$programs" -a nfsd nfsv3 nfsv4 fuse
  mkdir -p /var/lib/nfs
  echo '_rpc:x:199:65534::/:/bin/false' >>/etc/passwd

  for i in 0 1 2 3; do
    on $i bash -ec '
      mount -t tmpfs tmpfs /run
      mount -t tmpfs tmpfs /var/lib/nfs
      mkdir -p /run/rpcbind /var/lib/nfs/{sm,sm.bak,rpc_pipefs,nfsdcld}
      touch /var/lib/nfs/{etab,rmtab}
      rpcbind
      rpc.statd --no-notify'
  done

  on 0 mount -t nfsd nfsd /proc/fs/nfsd
  on 0 mount -t rpc_pipefs none /var/lib/nfs/rpc_pipefs
  touch /run/export
}

export_with() {
  echo "$1" >/run/export
  on 0 exportfs -i -o "rw,sync,no_root_squash,no_subtree_check,fsid=0${1:+,$1}" 10.78.0.0/24:/mnt/server
  on 0 exportfs -f
}

start_server() {
  export_with "$(</run/export)"
  daemon "$programs/usr/sbin/rpc.mountd" --foreground
  daemon "$programs/usr/sbin/nfsdcld" --foreground --pipefsdir /var/lib/nfs/rpc_pipefs
  await on 0 bash -c 'ss -Hltnp | grep -q mountd'

  on 0 rpc.nfsd --grace-time "$grace" --lease-time "$grace" 8
  ip link set port0 master switch0
  on 0 sm-notify -f
}

stop_server() {
  on 0 rpc.nfsd 0
  on 0 exportfs -au
  on 0 exportfs -f

  for pid in $(</run/server); do
    kill "$pid"
    await test ! -e "/proc/$pid"
  done
  rm /run/server
}

# A clean stop would erase the record of which clients may reclaim their locks.
crash_server() {
  on 0 cp -a /var/lib/nfs/sm /var/lib/nfs/nfsdcld /run/
  stop_server
  on 0 cp -a /run/sm /run/nfsdcld /var/lib/nfs/
}

mount_client() {
  local options=$2 path=/
  [[ $options = *vers=* ]] || options=vers=4.2${options:+,$options}
  [[ $options != *vers=3* ]] || path=/mnt/server

  on "$1" mount.nfs "server:$path" "/mnt/$1" -n -o "$options"
}

if [ "${1:-}" = export ]; then
  enter_guest "$@"
  export_with "${2:-}"
elif [ "${1:-}" = export-mount ]; then
  enter_guest "$@"
  on 0 exportfs -i -o "rw,sync,no_root_squash,no_subtree_check,fsid=$$" "10.78.0.0/24:/mnt/server/$2"
else
  main "$@"
fi
