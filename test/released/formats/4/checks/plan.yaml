# A limit that is met, one that isn't, failed operations, and a failover test with a command of the submitter. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* checks
name: sample
target: file:///tmp/paceline-sample-4/
concurrency: 2
io_rate: { iops: 100, distribution: fixed }
prepare:
  ensure_objects: [{ base_uri: data/, count: 20, size: 4KiB }]
distributed:
  stages:
    - { name: fill, order: 1, type: prepare }
    - name: mixed
      order: 2
      type: execute
      duration: 1s
      repeat: 2
      expect: { ops_above: 1000, p99_below: 10s }
      workload:
        - { op: get, path: "data/*", weight: 95 }
        - { op: get, path: nothing, weight: 5 }
    - name: failover
      order: 3
      type: integrity
      duration: 2s
      objects: 10
      size: 4KiB
      during: [{ name: nothing, at: 500ms, command: "true" }]
    - { name: clean, order: 4, type: cleanup }
