# The job "IOR with a deadline" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/ior-with-a-deadline.yaml --agents 1

target: file:///mnt/bench/
concurrency: 4
prepare: { ensure_objects: [{ base_uri: ior/, count: 4, size: 100GiB, fill: none }] } # more than 30 s can fill
stages:
  - { type: validation }
  - { type: prepare }
  - name: write
    type: execute
    duration: 30s # -D
    workload: [{ op: write, path: "ior/*", block_size: 1MiB, pattern: sequential, sync: end }]
  - name: read
    type: execute
    epochs: 1
    shift: 1
    cache: drop
    workload: [{ op: read, blocks: written, path: "ior/*", block_size: 1MiB, pattern: sequential }]
  - { type: cleanup }
