target: file:///tmp/paceline/sample/
concurrency: 2

prepare:
  ensure_objects:
    - { base_uri: data/, count: 100, size: 16KiB }

distributed:
  barrier_sync: { type: majority, agent_barrier_timeout: 30s }
  stages:
    - { name: preflight, order: 1, type: validation }
    - { name: prepare, order: 2, type: prepare }
    - name: read
      order: 3
      type: execute
      duration: 4s
      workload:
        - { op: get, path: "data/*" }
    - name: mixed
      order: 4
      type: execute
      duration: 2s
      workload:
        - { op: get, path: "data/*", weight: 70 }
        - { op: put, path: "uploads/", weight: 30, object_size: 4KiB }
    - { name: cleanup, order: 5, type: cleanup }
