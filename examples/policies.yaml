# Purpose: use a policy per stage: strict for creating data, tolerant for measuring, and best effort for deleting.
# Prerequisites: none; works in the temp folder, which nodes may use by default.
# Command: paceline run examples/policies.yaml --agents 3
# Look for: kill a peer (kill -9) during "read". It is excluded, the others continue, and the report names it.

target: /tmp/paceline/policies
concurrency: 2

prepare:
  ensure_objects:
    - { base_uri: data/, count: 300, size: 16KiB }

barrier: # the default for all stages
  type: all_or_nothing
  heartbeat_interval: 1s
  missed_threshold: 3
  agent_barrier_timeout: 30s
stages:
  - { name: preflight, type: validation }
  - { name: prepare, type: prepare }
  - name: read
    type: execute
    duration: 2s
    # More than half is enough. Agents that are later than the grace period are excluded.
    barrier: { type: majority, straggler_grace: 3s }
    workload:
      - { op: get, path: "data/*" }
  # Continues without lost agents.
  - { name: cleanup, type: cleanup, barrier: { type: best_effort, agent_barrier_timeout: 10s } }
