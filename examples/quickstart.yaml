# Purpose: run five stages in step: validate, create 200 small files per agent, read them, run a mixed load, clean up.
# Prerequisites: none; works in /tmp, which nodes may use by default. If /tmp isn't on a disk, `run` uses /var/tmp.
# Command: npm start     (or: paceline run examples/quickstart.yaml --agents 3)
# Look for: npm start adds --kill leader@mixed. Another agent takes over, and the totals still have the work of all three.

target: direct:///tmp/paceline/quickstart/
concurrency: 4
io_rate: { iops: 25 } # of each agent, so that a hard disk keeps up with three. Remove it to go as fast as possible

prepare:
  ensure_objects:
    - { base_uri: data/, count: 200, size: 64KiB }

distributed:
  shared_filesystem: false # each agent has its own files, so this works on any hosts
  agent_ready_timeout: 2m # for nodes that you start by hand: the first start on Deno compiles the sources
barrier:
  type: all_or_nothing
  agent_barrier_timeout: 60s
stages:
  - { name: preflight, type: validation }
  - { name: prepare, type: prepare }
  - name: read
    type: execute
    duration: 3s
    workload:
      - { op: get, path: "data/*", weight: 100 }
  - name: mixed
    type: execute
    duration: 3s
    barrier: { type: majority } # the plan continues if an agent dies here
    workload:
      - { op: get, path: "data/*", weight: 60 }
      - { op: put, path: "uploads/", weight: 20, object_size: 64KiB }
      - { op: stat, path: "data/*", weight: 15 }
      - { op: list, path: "data/", weight: 5 }
  - name: cleanup
    type: cleanup
    barrier: { type: best_effort }
