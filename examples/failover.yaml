# Purpose: a failover test on one machine. The storage goes away for three seconds under load; did it keep what it acknowledged?
# Prerequisites: none. For real storage, change the target, and let the command stop a server.
# Command: paceline run examples/failover.yaml --agents 3
# Look for: "acknowledged writes: none lost, none corrupt, no stale read", and a pause of 3 s from second 4.

name: Failover
target: /tmp/paceline/failover
barrier: { type: majority } # go on if a host dies with the storage
stages:
  - name: failover
    type: integrity
    duration: 12s
    objects: 100 # per agent
    size: 16KiB
    during:
      - { at: 4s, name: take it away, command: mv, args: [/tmp/paceline/failover, /tmp/paceline/failover.away] }
      - { at: 7s, name: bring it back, command: mv, args: [/tmp/paceline/failover.away, /tmp/paceline/failover] }
    expect: { pause_below: 30s, stale_below: 1s }
  - { name: clean, type: cleanup }
