# The job "elbencho with large files" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/elbencho-with-large-files.yaml

target: /mnt/bench
concurrency: 4 # -t
prepare: { ensure_objects: [{ base_uri: large/, count: 4, size: 1GiB, fill: none }] }
stages:
  - { type: validation }
  - { type: prepare } # only gives the files their size
  - name: write
    type: execute
    epochs: 1 # each block once
    workload: [{ op: write, path: "large/*", block_size: 4MiB, pattern: sequential }]
  - name: read
    type: execute
    epochs: 1
    workload: [{ op: read, path: "large/*", block_size: 4MiB, pattern: sequential }]
  - name: random-read
    type: execute
    duration: 20s
    jobs: 4 # -t
    concurrency: 64 # -t times --iodepth
    workload: [{ op: read, path: "large/*", block_size: 4KiB }]
  - { type: cleanup }
