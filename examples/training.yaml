# Purpose: find out whether the storage keeps accelerators busy while they train a model.
# Prerequisites: 100 MiB of free space. To find how many it can feed, use more samples and "steps: { accelerators: auto }".
# Command: paceline run examples/training.yaml --agents 3
# Look for: "accelerators busy", and the share of the data that came from the disk.

target: file:///tmp/paceline/ai/
prepare:
  ensure_objects: [{ base_uri: samples/, count: 420, size: 128KiB }]
stages:
  - { type: validation }
  - { type: prepare }
  - name: train
    type: execute
    workload: [{ op: get, path: "samples/*" }]
    pace: { batch: 7, compute: 162ms, accelerators: 2 }
    epochs: 2
    cache: drop
  - { type: cleanup }
