# Two jobs with a depth of 4. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* jobs
name: sample
target: direct:///tmp/paceline-sample-9/
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 4, size: 1MiB }] }
  - { name: read, type: execute, duration: 3s, io_rate: 30, jobs: 2, depth: 4, workload: [{ op: read, path: "data/*", block_size: 64KiB }] }
  - { name: clean, type: cleanup }
