# Purpose: run five stages in step: validate, create 200 small files per agent, read them, run a mixed load, clean up.
# Prerequisites: none; works in /tmp, which nodes may use by default. If /tmp isn't on a disk, `run` uses /var/tmp.
# Command: npm start     (or: paceline run examples/quickstart.yaml)
# Look for: npm start adds --kill leader@mixed. Another agent takes over, and the remaining two finish the plan.

target: direct:///tmp/paceline/quickstart/
concurrency: 4
io_rate: { iops: 200 } # of each agent, so that three don't saturate a small machine. Remove it to go as fast as possible

prepare:
  ensure_objects:
    - base_uri: direct:///tmp/paceline/quickstart/data/
      count: 200
      size: 64KiB
      fill: random

distributed:
  shared_filesystem: false # each agent has its own files, so this works on any hosts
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
      barrier: { type: majority } # the plan continues if an agent dies here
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
