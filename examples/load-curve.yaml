# Purpose: raise the load step by step, and find where more of it only raises the latency.
# Prerequisites: 300 MB in the temp folder.
# Command: paceline run examples/load-curve.yaml --agents 2
# Look for: the chart of latency by rate in report.html, and the step that is marked as the knee.

target: /tmp/paceline/load-curve
duration: 2s
prepare:
  cleanup: true
  ensure_objects: [{ base_uri: data/, count: 256, size: 1MiB }]
workload:
  - { op: get, path: "data/*", range_size: 64KiB }
steps: { concurrency: auto }
