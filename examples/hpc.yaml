# Purpose: the four access patterns by which parallel file systems are usually compared, known from IOR and mdtest.
# Prerequisites: a folder that all hosts share; put it into the target. For real figures, make the sizes larger than the hosts' memory.
# Command: paceline run examples/hpc.yaml --agents 3
# Look for: how much slower the hard patterns are than the easy ones. These aren't IO500 results, which have rules of their own.

target: file:///tmp/paceline/hpc/
concurrency: 4 # ranks per host

stages:
  - name: create-large-files
    type: prepare
    ensure_objects:
      - { base_uri: ior-easy/, count: 12, size: 16MiB, fill: none } # a file per rank
      - { base_uri: ior-hard/, count: 1, size: 56409600, fill: none } # 1,200 records

  # Large transfers, each rank in its own file. With shift, a host reads what the next one wrote.
  - name: ior-easy-write
    type: execute
    epochs: 1
    workload: [{ op: write, path: "ior-easy/*", block_size: 2MiB, pattern: sequential, sync: end }]
  - name: ior-easy-read
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: read, path: "ior-easy/*", block_size: 2MiB, pattern: sequential }]

  # Unaligned records of all ranks, interleaved in one file.
  - name: ior-hard-write
    type: execute
    epochs: 1
    workload: [{ op: write, path: "ior-hard/*", block_size: 47008, pattern: interleaved, sync: end }]
  - name: ior-hard-read
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: read, path: "ior-hard/*", block_size: 47008, pattern: interleaved }]

  # Empty files, each rank in its own folder.
  - name: mdtest-easy-create
    type: hybrid
    expected_tasks: 2000
    workload: [{ op: put, path: mdtest-easy/, size: 0, folder: per_lane }]
  - name: mdtest-easy-stat
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: stat, path: "mdtest-easy/**" }]
  - name: mdtest-easy-delete
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: delete, path: "mdtest-easy/**" }]

  # Small files of all ranks in one folder.
  - name: mdtest-hard-create
    type: hybrid
    expected_tasks: 2000
    workload: [{ op: put, path: mdtest-hard/, size: 3901 }]
  - name: mdtest-hard-stat
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: stat, path: "mdtest-hard/*" }]
  - name: mdtest-hard-read
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: get, path: "mdtest-hard/*" }]
  - name: mdtest-hard-delete
    type: execute
    epochs: 1
    shift: 1
    workload: [{ op: delete, path: "mdtest-hard/*" }]

  - { name: cleanup, type: cleanup }
