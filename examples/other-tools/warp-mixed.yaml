# The job "warp mixed" in docs/guide/other-tools.md, as a plan. Put your own bucket into it.
# Command: paceline run examples/other-tools/warp-mixed.yaml --endpoint http://127.0.0.1:9000

target: s3://bench/mixed/
create_bucket: true
concurrency: 20
duration: 30s
prepare: { cleanup: true, ensure_objects: [{ base_uri: data/, count: 1000, size: 1MiB }] }
sign_payload: true
checksum: none
dynamic_put_pool: true # gets and stats also choose new objects
workload:
  - { op: get, path: "data/*", weight: 45 } # --get-distrib
  - { op: stat, path: "data/*", weight: 30 } # --stat-distrib
  - { op: put, path: data/, size: 1MiB, weight: 15 } # --put-distrib
  - { op: delete, path: "data/*", weight: 10 } # --delete-distrib
