# The job "mdtest with folders and files" in docs/guide/other-tools.md, as a plan. Put your own folder into it.
# Command: paceline run examples/other-tools/mdtest-with-folders-and-files.yaml

target: file:///mnt/bench/
concurrency: 4 # ranks on each host
stages:
  - { type: validation }
  - name: directory-creation
    type: hybrid
    expected_tasks: 10000 # ranks on each host times -n
    workload: [{ op: mkdir, path: folders/, folder: per_lane }] # -u
  - { name: directory-stat, type: execute, epochs: 1, workload: [{ op: stat, path: "folders/*" }] }
  - { name: directory-rename, type: execute, epochs: 1, workload: [{ op: rename, path: "folders/*" }] }
  - { name: directory-removal, type: execute, epochs: 1, workload: [{ op: rmdir, path: folders/ }] }
  - name: file-creation
    type: hybrid
    expected_tasks: 10000
    workload: [{ op: put, path: files/, size: 0, folder: per_lane }]
  - { name: file-stat, type: execute, epochs: 1, workload: [{ op: stat, path: "files/**" }] }
  - { name: file-read, type: execute, epochs: 1, workload: [{ op: get, path: "files/**" }] }
  - { name: file-removal, type: execute, epochs: 1, workload: [{ op: delete, path: "files/**" }] }
  - { type: cleanup }
