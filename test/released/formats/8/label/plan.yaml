# A label, and the settings of a loop device that is mounted with noatime. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --label 'no atime' --out results; rm results/*/report.html; mv results/* label
name: sample
target: direct:///tmp/paceline-sample-8/
concurrency: 2
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 10, size: 4KiB }] }
  - { name: read, type: execute, duration: 3s, io_rate: 30, workload: [{ op: get, path: "data/*" }] }
  - { name: clean, type: cleanup }
