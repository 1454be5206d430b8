# The job "IOR with a file for each rank" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/ior-with-a-file-for-each-rank.yaml --agents 1

target: file:///mnt/bench/
concurrency: 4 # ranks on each host
prepare: { ensure_objects: [{ base_uri: ior/, count: 4, size: 1GiB, fill: none }] } # -np files of -b
stages:
  - { type: validation }
  - { type: prepare }
  - name: write
    type: execute
    epochs: 1
    workload: [{ op: write, path: "ior/*", block_size: 1MiB, pattern: sequential, sync: end }] # -t, -e
  - name: read
    type: execute
    epochs: 1
    shift: 1 # -C
    cache: drop
    workload: [{ op: read, path: "ior/*", block_size: 1MiB, pattern: sequential }]
  - { type: cleanup }
