# Purpose: measure how long a training stands still while it saves a checkpoint, and how long a restart takes to read it.
# Prerequisites: 400 MiB of free space. For a real model, replace size and ranks by "model: llama3-8b".
# Command: paceline run examples/checkpoints.yaml --agents 3
# Look for: the time of each checkpoint, and whether the slowest rank is always on the same agent.

target: file:///tmp/paceline/ai/
barrier: { type: majority }
stages:
  - { type: validation }
  - { name: save, type: checkpoint, size: 120MiB, ranks: 6, count: 3, every: 1s }
  - { type: cleanup }
