# Purpose: five stages in step: validate, make 600 small files, read them, a mixed load, clean up.
# Prerequisites: none; works in the temp folder, which nodes may touch without asking.
# Command: npm start     (or: paceline run examples/quickstart.yaml)
# Look for: how far apart the agents started each stage (report.html); waiting at barriers is in no figure.

target: file:///tmp/paceline/quickstart/
concurrency: 4

prepare:
  ensure_objects:
    - base_uri: file:///tmp/paceline/quickstart/data/
      count: 600
      size: 64KiB
      fill: random

distributed:
  barrier_sync:
    type: all_or_nothing
    agent_barrier_timeout: 60s
  stages:
    - { name: preflight, order: 1, type: validation, completion: validation_passed }
    - { name: prepare, order: 2, type: prepare, completion: tasks_done }
    - name: read
      order: 3
      type: execute
      completion: duration
      duration: 5s
      workload:
        - { op: get, path: "data/*", weight: 100 }
    - name: mixed
      order: 4
      type: execute
      completion: duration
      duration: 5s
      barrier: { type: majority }
      workload:
        - { op: get, path: "data/*", weight: 60 }
        - { op: put, path: "uploads/", weight: 20, object_size: 16KiB }
        - { op: stat, path: "data/*", weight: 15 }
        - { op: list, path: "data/", weight: 5 }
    - name: cleanup
      order: 5
      type: cleanup
      completion: tasks_done
      barrier: { type: best_effort }
