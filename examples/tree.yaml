# Purpose: work in a tree of folders, each agent mostly in its own part, like the users of a file server.
# Prerequisites: none; works in the temp folder, which nodes may use by default.
# Command: paceline run examples/tree.yaml --agents 2
# Look for: 4 x 4 folders with 10 files each. path_selection controls how often agents use the same folders.

target: /tmp/paceline/tree
duration: 1s
concurrency: 2

prepare:
  cleanup: true
  prepare_strategy: parallel
  directory_structure:
    width: 4
    depth: 2
    files_per_dir: 10
    distribution: bottom
  ensure_objects:
    # The files of the tree. count must be 0 or their actual number.
    - { count: 0, size_spec: { type: uniform, min: 1KiB, max: 16KiB } }

workload:
  - { op: get, path: "/", weight: 60 }
  - { op: stat, path: "/", weight: 30 }
  - { op: list, path: "/", weight: 10 }

distributed:
  # Without agents, all peers take part. Without stages, the plan has the usual four.
  tree_creation_mode: concurrent
  path_selection: partitioned
  partition_overlap: 0.2
