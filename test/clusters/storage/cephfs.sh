# CephFS with one monitor, one disk (OSD), one metadata server and two mounts by ceph-fuse, for ../storage.sh.

export CEPH_CONF=$dir/ceph.conf

install_server() { need ceph-mon ceph-osd ceph-mds ceph-fuse ceph-common fuse3; }

is_active() { [[ $(ceph mds stat) = *active* ]]; }

start_server() {
  local cluster_id disk_id
  cluster_id=$(</proc/sys/kernel/random/uuid)
  disk_id=$(</proc/sys/kernel/random/uuid)

  cat >ceph.conf <<END
[global]
fsid = $cluster_id
public addr = 127.0.0.1
run dir = $dir
crash dir = $dir
log file = $dir/\$name.log

auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc

mon host = v2:127.0.0.1:3300
mon data = $dir/mon
mon data avail crit = 1

osd data = $dir/data
osd objectstore = bluestore
osd pool default size = 1
osd crush chooseleaf type = 0
osd memory target = $((2 ** 30))
bluestore block size = $((8 * 2 ** 30))
END

  mkdir mon
  monmaptool --create --addv a '[v2:127.0.0.1:3300]' --fsid "$cluster_id" monmap
  ceph-mon --mkfs -i a --monmap monmap
  daemon ceph-mon -f -i a

  ceph osd new "$disk_id"
  ceph-osd -i 0 --mkfs --osd-uuid "$disk_id"
  daemon ceph-osd -f -i 0

  for pool in meta data; do ceph osd pool create $pool 8; done
  ceph fs new lab meta data
  daemon ceph-mds -f -i a
  await is_active

  for i in 1 2; do ceph-fuse /mnt/$i; done
}
