# Purpose: test an object store with small and large objects, ranged reads, and uploads in parts.
# Prerequisites: a bucket; credentials in the usual places for AWS on every node; nodes with --allow s3://bench-bucket/paceline/
# Command: paceline submit examples/s3.yaml --run-id demo      (nodes: AWS_ENDPOINT_URL=http://... for other servers)
# Look for: ops/s and latency of gets by size in 03_execute_results.tsv; repeated and throttled requests in the summary.

target: s3://bench-bucket/paceline/
duration: 60s
warmup_period: 5s
concurrency: 32

prepare:
  cleanup: true
  post_prepare_delay: 2s
  # Keys begin with 00/, 01/, ...: some stores spread their load by prefix.
  key_prefix_shards: 16
  ensure_objects:
    - { base_uri: small/, count: 10_000, size: 64KiB }
    - { base_uri: large/, count: 100, size: 64MiB }

workload:
  - { op: get, path: "small/*", weight: 70 }
  - { op: get, path: "large/*", weight: 10, range_size: 8MiB, concurrency: 8 }
  - { op: put, path: "uploads/", weight: 15, object_size: 32MiB, part_size: 8MiB }
  - { op: list, path: "small/", weight: 5 }

distributed:
  agents: [{}, {}, {}]
  barrier_sync: { type: majority }
