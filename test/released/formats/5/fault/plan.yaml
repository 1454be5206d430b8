# Failed operations that no fault explains, and a failover test whose command takes the folder away for two seconds. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* fault
name: sample
target: file:///tmp/paceline-sample-5/data/
concurrency: 2
io_rate: { iops: 50, distribution: fixed }
prepare:
  ensure_objects: [{ base_uri: objects/, count: 20, size: 4KiB }]
stages:
  - { name: fill, type: prepare }
  - name: mixed
    type: execute
    duration: 2s
    expect: { ops_above: 1000, p99_below: 10s }
    workload:
      - { op: get, path: "objects/*", weight: 90 }
      - { op: get, path: nothing, weight: 10 }
  - name: failover
    type: integrity
    duration: 7s
    objects: 10
    size: 4KiB
    expect: { pause_below: 10s }
    during:
      - name: away
        at: 1s
        command: sh
        args: [-c, "cd /tmp/paceline-sample-5 && mv data gone && touch data && sleep 2 && rm data && mv -T gone data"]
  - { name: clean, type: cleanup }
