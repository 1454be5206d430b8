# The agents read and clean up what their deletes have left. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* deletes
name: sample
target: file:///tmp/paceline-sample-7/
concurrency: 2
verify: true
stages:
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: data/, count: 30, size: 4KiB }] }
  - { name: thin, type: hybrid, expected_tasks: 5, workload: [{ op: delete, path: "data/*" }] }
  - { name: read, type: execute, epochs: 1, workload: [{ op: get, path: "data/*" }] }
  - { name: clean, type: cleanup }
