# Purpose: measure how long a training stands still while it saves a checkpoint, and how long a restart takes to read it.
# Prerequisites: 400 MiB of free space. For a real model, replace size and ranks by "model: llama3-8b".
# Command: paceline run examples/checkpoints.yaml
# Look for: the time of each checkpoint, and whether the slowest rank is always on the same agent.

target: file:///tmp/paceline/ai/
distributed:
  barrier_sync: { type: majority }
  stages:
    - { order: 1, type: validation }
    - { name: save, order: 2, type: checkpoint, size: 120MiB, ranks: 6, count: 3, every: 1s }
    - { order: 3, type: cleanup }
