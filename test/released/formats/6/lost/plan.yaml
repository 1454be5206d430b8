# agent-2 is killed in the first load, and comes back. agent-3 is killed in the second one, which doesn't wait for it. Made in an empty folder by:
#   paceline run plan.yaml --agents 3 --run-id sample --out results; rm results/*/report.html; mv results/* lost
name: sample
target: file:///tmp/paceline-sample-6/data/
concurrency: 2
io_rate: { iops: 20, distribution: fixed }
barrier: { type: majority }
prepare:
  ensure_objects: [{ base_uri: objects/, count: 20, size: 4KiB }]
workload: [{ op: get, path: "objects/*" }]
stages:
  - { name: pids, type: custom, command: sh, args: [-c, "echo $PPID > /tmp/paceline-sample-6/$PACELINE_PEER.pid"] }
  - { name: fill, type: prepare }
  - name: restart
    type: execute
    duration: 45s
    barrier: { type: majority, rejoin: 2m }
    expect: { p99_below: 5s, pause_below: 10s, each_agent: { ops_above: 15 } }
    during: [{ at: 6s, name: kill, command: sh, args: [-c, "kill -9 $(cat /tmp/paceline-sample-6/agent-2.pid)"] }]
  - name: loss
    type: execute
    duration: 12s
    expect: { p99_below: 5s, max_below: 10s }
    during: [{ at: 5s, name: kill, command: sh, args: [-c, "kill -9 $(cat /tmp/paceline-sample-6/agent-3.pid)"] }]
  - { name: clean, type: cleanup }
