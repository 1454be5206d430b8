name: sample
target: /tmp/paceline-sample-12/
perf_log:
  interval: 1s
stages:
  - name: fill
    type: prepare
    ensure_objects:
      - base_uri: data/
        count: 6
        size: 4KiB
  - name: write
    type: execute
    duration: 3s
    workload:
      - op: put
        path: new/
        size: 4KiB
        io_rate: 40
  - name: clean
    type: cleanup
  - name: look
    type: custom
    command: true
    args:
      - "text #1c41"
      - "text #349e"
