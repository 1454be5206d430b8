# Purpose: run a fio job as a stage of a plan, with different settings on each host.
# Prerequisites: fio on every host.
# Command: paceline run examples/fio.yaml
# Look for: the reads and syncs of both hosts together, and fio's own output in agents/<name>/03_disk_fio.json.

distributed:
  agents:
    - { id: host1, env: { FILE: first } }
    - { id: host2, env: { FILE: second } }
stages:
  - { name: validation, type: validation }
  - name: disk
    type: fio
    env: { DEPTH: "8" }
    job: | # or job_file: fio/database.fio
      [mixed]
      filename=${FILE}
      rw=randrw
      bs=4k
      size=32m
      iodepth=${DEPTH}
      fsync=32
      runtime=2
      time_based
  - { name: cleanup, type: cleanup }
