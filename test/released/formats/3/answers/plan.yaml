# Runs with an expectation that is not met, failed operations, and a checkpoint.
name: sample
target: file:///tmp/paceline-sample/
concurrency: 2
io_rate: { iops: 200, distribution: fixed }
perf_log: { interval: 500ms }
prepare:
  ensure_objects: [{ base_uri: data/, count: 40, size: 4KiB }]
distributed:
  stages:
    - { name: fill, order: 1, type: prepare }
    - name: mixed
      order: 2
      type: execute
      duration: 1s
      repeat: 2
      expect: { ops_above: 1000 }
      workload:
        - { op: get, path: "data/*", weight: 95 }
        - { op: get, path: nothing, weight: 5 }
    - { name: save, order: 3, type: checkpoint, size: 64KiB, ranks: 2 }
    - { name: clean, order: 4, type: cleanup }
