# A failover test whose command takes the folder away for two seconds. Made in an empty folder by:
#   paceline run plan.yaml --agents 2 --run-id sample --out results; rm results/*/report.html; mv results/* failover
name: sample
target: file:///tmp/paceline-sample-4-failover/data/
concurrency: 2
io_rate: { iops: 50, distribution: fixed }
stages:
  - name: failover
    type: integrity
    duration: 6s
    objects: 10
    size: 4KiB
    expect: { pause_below: 10s }
    during:
      - name: away
        at: 1s
        command: sh
        args: [-c, "cd /tmp/paceline-sample-4-failover && mv data gone && touch data && sleep 2 && rm data && mv -T gone data"]
  - { name: clean, type: cleanup }
