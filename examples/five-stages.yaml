# Purpose: watch three agents of different speeds pass five stages in step. No agent begins a stage before all have finished the one before.
# Prerequisites: none; works in the temp folder, which nodes may use by default.
# Command: paceline run examples/five-stages.yaml --agents 3 --slow agent-2@every=1s --slow agent-3@every=2s
# Look for: a line for each barrier that says who waited for whom. Then try --kill leader@read with --set barrier=majority.

target: /tmp/paceline/five-stages
barrier: all_or_nothing # or majority, or best_effort
io_rate: 20 # a light load, because this plan is about its barriers

prepare:
  ensure_objects:
    - { base_uri: data/, count: 60, size: 16KiB }

stages:
  - { name: preflight, type: validation }
  - { name: prepare, type: prepare }
  - { name: read, type: execute, duration: 2s, workload: [{ op: get, path: "data/*" }] }
  - { name: write, type: execute, duration: 2s, workload: [{ op: put, path: new/, size: 16KiB }] }
  - { name: cleanup, type: cleanup }
