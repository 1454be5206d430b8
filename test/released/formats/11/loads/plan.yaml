# Two loads over time, and a command. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* loads
name: sample
target: /tmp/paceline-sample-11/
perf_log: { interval: 1s }
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 6, size: 4KiB }] }
  - name: mixed
    type: execute
    duration: 4s
    workload:
      - { op: get, name: reader, path: "data/*", io_rate: 40 }
      - { op: put, name: writer, path: new/, size: 4KiB, io_rate: 10 }
    during: [{ at: 2s, name: look, command: "true" }]
  - { name: clean, type: cleanup }
