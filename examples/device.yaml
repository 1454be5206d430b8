# Purpose: find out how fast a raw device is. This DESTROYS the data in its first 16 GiB.
# Prerequisites: root, and a device that nothing uses; put its name into the target and the command.
# Command: paceline run examples/device.yaml --allow /dev/disk/by-id/DEVICE
# Look for: the throughput of the sequential stages, and the knee of each curve: deeper queues mostly add latency.

target: /dev/disk/by-id/DEVICE
size: 16GiB # without it, the whole device
duration: 10s

stages:
  - { type: validation }
  # A device may answer reads of blocks that were never written without using its medium.
  - name: fill
    type: execute
    epochs: 1
    concurrency: 4
    workload: [{ op: write, block_size: 1MiB, pattern: sequential }]
  - name: sequential-read
    type: execute
    concurrency: 4
    workload: [{ op: read, block_size: 1MiB, pattern: sequential }]
  - name: random-read
    type: execute
    steps: { concurrency: [1, 4, 16, 64] }
    workload: [{ op: read, block_size: 4KiB }]
  - name: random-write
    type: execute
    steps: { concurrency: [1, 4, 16, 64] }
    workload: [{ op: write, block_size: 4KiB }]
