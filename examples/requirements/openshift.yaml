# Is this disk fast enough for etcd on a control plane node of OpenShift? It takes a little over a minute.
# Run it with: paceline accept FOLDER --for openshift. In a copy, leave /TARGET as it is: accept puts a new subfolder there.
# Limits: 50 sequential writes of 8,000 bytes per second, each with fdatasync, and a p99 below 10 ms.
#   Older revisions of the source allow 20 ms. For heavily loaded clusters, it recommends 500 per second: change that in a copy.
#   The load is that of its etcd-perf image: fio --rw=write --fdatasync=1 --size=100m --bs=8000 --runtime=60 --time_based
#   Commit 6ac2515 of that image also wants p99.9 below 10 ms, which the documentation doesn't: add p999_below in a copy.
# We assumed: a sparse file stands for fio's preallocated one. Our latency has the write and its fdatasync, fio's only the sync.
#   The source also advises against NFS and other network file systems, which this plan doesn't check.

name: OpenShift
source: OpenShift's documentation, "Validate the hardware for etcd" (4.21) and "Recommended etcd practices". The load imitates etcd-perf/run.sh in github.com/cloud-bulldozer/images, commit 234e2fe. Red Hat's later script (commit 6ac2515) also limits the p99.9 to 10 ms, which this plan doesn't check. This is not a certification by Red Hat.
target: file:///TARGET # through the page cache, as etcd writes
concurrency: 1
distributed:
  agents: [{}] # one agent on this machine; with --hosts, each host must meet the limits, all at the same time
  shared_filesystem: false # each agent has files of its own
prepare:
  ensure_objects: [{ count: 1, size: 100MiB, fill: none }]
stages:
  - { type: validation }
  - { type: prepare }
  - name: log
    requirement: "OpenShift: etcd's log"
    type: execute
    duration: 60s
    workload: [{ op: write, path: "*", block_size: 8000, pattern: sequential, sync: true }]
    expect: { each_agent: { ops_above: 50, p99_below: 10ms } }
  - { type: cleanup }
