# Purpose: does this disk honour fsync? Cut the power of its host during the load, and check all that fsync had acknowledged.
# Prerequisites: none to try it. For a real test, change the target, raise the duration, and run it from another machine with --hosts HOST.
# Command: paceline run examples/fsync.yaml; after the power cut, paceline verify results/RUN --hosts HOST
# Look for: "acknowledged writes: none lost, none corrupt". With sync: false, the same cut must end with DATA LOST and exit code 8.

name: fsync
target: file:///tmp/paceline/fsync/ # through the page cache, as a database writes
stages:
  - name: fsync
    type: integrity
    duration: 10s # cut the power before this ends
    objects: 200
    size: 16KiB
    concurrency: 8
    sync: true
  - { name: clean, type: cleanup } # after a cut it never runs, so verify finds the objects
