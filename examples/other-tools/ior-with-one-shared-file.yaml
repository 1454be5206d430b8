# The job "IOR with one shared file" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/ior-with-one-shared-file.yaml --agents 1

target: file:///mnt/bench/
concurrency: 4
prepare: { ensure_objects: [{ base_uri: shared/, count: 1, size: 4GiB, fill: none }] } # -np times -b times -s
stages:
  - { type: validation }
  - { type: prepare }
  - name: write
    type: execute
    epochs: 1
    workload: [{ op: write, path: "shared/*", block_size: 1MiB, pattern: interleaved, sync: end }]
  - name: read
    type: execute
    epochs: 1
    shift: 1
    cache: drop
    workload: [{ op: read, path: "shared/*", block_size: 1MiB, pattern: interleaved }]
  - { type: cleanup }
