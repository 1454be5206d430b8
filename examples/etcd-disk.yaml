# Purpose: find out whether a disk is fast enough for etcd, which waits for the disk at every write.
# Prerequisites: a folder on that disk; put it into the target.
# Command: paceline run examples/etcd-disk.yaml
# Look for: the expectation at the end. If the disk is too slow, the command ends with exit code 7.

target: file:///tmp/paceline/etcd-disk/
concurrency: 1 # etcd appends one entry to its log after another
prepare: { ensure_objects: [{ count: 1, size: 22MiB, fill: none }] }

stages:
  - { name: create-log, type: prepare }
  - name: append
    type: execute
    epochs: 1
    workload: [{ op: write, path: "*", block_size: 2300, pattern: sequential, sync: true }]
    expect: { p99_below: 10ms } # recommended by etcd's documentation
  - { name: cleanup, type: cleanup }
