# Puts that are counted after a command, whose output is private. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* counted
name: sample
target: /tmp/paceline-sample-13/
perf_log: { interval: 1s }
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 6, size: 4KiB }] }
  - name: write
    type: execute
    duration: 3s
    workload: [{ op: put, path: new/, size: 4KiB, io_rate: 40 }]
  - { name: restart, type: custom, command: echo, args: [unshared, word] }
  - { name: clean, type: cleanup }
