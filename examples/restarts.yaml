# Purpose: restart every host in turn under load, on one machine. Each step kills one agent, and paceline run starts it again.
# Prerequisites: none. For real hosts, see "Does the cluster survive a restart of each host?" in docs/guide/plans.md.
# Command: paceline run examples/restarts.yaml --agents 3 --allow-exec
# Look for: three lines "was away for ..., and came back within rejoin", "none lost, none corrupt", and PASSED.

name: Restarts in turn
target: /tmp/paceline/restarts
barrier: { type: majority, rejoin: 1m } # wait this long for a lost agent
stages:
  - name: note-pids # only needed on one machine, to know which process to kill
    type: custom
    command: sh
    args: [-c, 'mkdir -p /tmp/paceline/restarts && echo $PPID > "/tmp/paceline/restarts/$PACELINE_PEER.pid"']
  - name: restart
    type: integrity
    duration: 6s
    objects: 50 # per agent
    steps: { env.HOST: [agent-1, agent-2, agent-3] }
    during:
      - at: 2s
        name: kill it
        command: sh
        args: [-c, 'cd /tmp/paceline/restarts && kill -KILL "$(cat "$HOST.pid")" && rm "$HOST.pid"']
    expect: { pause_below: 30s }
  - { name: clean, type: cleanup }
