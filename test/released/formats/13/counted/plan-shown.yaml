name: sample
target: /tmp/paceline-sample-13/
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
  - name: restart
    type: custom
    command: echo
    args:
      - <private>
      - <private>
  - name: clean
    type: cleanup
