# A load curve with a limit, whose last step can't reach its rate. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* curve
name: sample
target: file:///tmp/paceline-sample-4-curve/
concurrency: 1
prepare:
  ensure_objects: [{ base_uri: data/, count: 20, size: 4KiB }]
stages:
  - { name: fill, type: prepare }
  - name: curve
    type: execute
    duration: 1s
    workload: [{ op: get, path: "data/*" }]
    steps: { io_rate: [100, 200, 2000000] }
    stop_when: { p99_above: 200ms }
  - { name: clean, type: cleanup }
