# Reads and writes with a few failed operations, a fio job and a command with figures of its own.
target: file:///tmp/paceline/sample/
concurrency: 2
perf_log: { interval: 500ms }
prepare:
  ensure_objects: [{ base_uri: data/, count: 40, size: 4KiB }]
distributed:
  barrier_sync: { type: majority }
  stages:
    - { name: check, order: 1, type: validation }
    - { name: fill, order: 2, type: prepare }
    - name: mixed
      order: 3
      type: execute
      duration: 2s
      workload:
        - { op: get, path: "data/*", weight: 95 }
        - { op: put, path: new/, size: 4KiB, weight: 4 }
        - { op: get, path: nothing, weight: 1 }
    - name: fio
      order: 4
      type: fio
      job: |
        [global]
        rw=randread
        size=1m
        time_based=1
        runtime=1
        [small]
        bs=4k
        [large]
        bs=64k
    - name: command
      order: 5
      type: custom
      command: sh
      args: [-c, 'echo "{\"op\":\"sync\",\"count\":3,\"latency_ns\":{\"90000\":3}}" > "$PACELINE_RESULTS"']
    - { name: clean, order: 6, type: cleanup, optional: true }
