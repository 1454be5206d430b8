# The job "elbencho with many files" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/elbencho-with-many-files.yaml

target: /mnt/bench
concurrency: 4 # -t
stages:
  - { type: validation }
  - name: write
    type: hybrid
    expected_tasks: 10000 # -t times -n times -N
    workload: [{ op: put, path: many/, size: 64KiB, folder: per_lane }]
  - { name: stat, type: execute, epochs: 1, workload: [{ op: stat, path: "file:///mnt/bench/many/**" }] }
  - { name: read, type: execute, epochs: 1, workload: [{ op: get, path: "many/**" }] }
  - { name: delete, type: execute, epochs: 1, workload: [{ op: delete, path: "many/**" }] }
  - { type: cleanup }
