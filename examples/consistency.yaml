# Purpose: do locks, exclusive creates and renames stay safe between agents while something disturbs the storage?
# Prerequisites: none. For real storage, change the target, use several hosts, and let the command restart a server.
# Command: paceline run examples/consistency.yaml
# Look for: one line for each promise with its contested rounds, and a warning that one mount proves little.

name: Consistency
target: /tmp/paceline/consistency
barrier: { type: majority } # go on if a host dies with the storage
stages:
  - type: consistency
    duration: 10s
    max_duration: 1m # go on while a promise lacks rounds
    during: [{ at: 4s, name: flush, command: sync, args: [--file-system, /tmp/paceline/consistency] }]
  - { type: cleanup }
