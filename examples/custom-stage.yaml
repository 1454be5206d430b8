# Purpose: run a command on every agent between two measurements, for example to drop caches or take a snapshot.
# Prerequisites: none.
# Command: paceline run examples/custom-stage.yaml --agents 2
# Look for: the output of the command on each agent, in private/03_note_<name>.txt of the result folder.

target: /tmp/paceline/custom
concurrency: 2

prepare:
  ensure_objects:
    - { base_uri: data/, count: 100, size: 4KiB }

workload:
  - { op: get, path: "data/*" }

stages:
  - { name: prepare, type: prepare }
  - { name: before, type: execute, duration: 1s }
  # The command gets only PATH, HOME, TMPDIR, this env and PACELINE_... There is no shell unless it starts one, as here.
  - name: note
    type: custom
    command: sh
    args:
      [
        "-c",
        'echo "$GREETING $PACELINE_PEER, stage $PACELINE_SEQUENCE of $PACELINE_RUN_ID"; echo "with $PACELINE_MEMBERS"',
      ]
    env: { GREETING: hi } # results mask longer values in the output, because they may be passwords
    timeout: 10s
  # If it fails, the stage is marked as degraded and the plan continues.
  - name: perhaps
    type: custom
    optional: true
    command: sh
    args: ["-c", "exit 3"]
  - { name: after, type: execute, duration: 1s }
  - { name: cleanup, type: cleanup }
