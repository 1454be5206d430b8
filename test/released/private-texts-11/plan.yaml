target: null://x/
headers: { x-team: m4rk-header }
stages:
  - { name: login, type: custom, command: sh, args: [-c, "echo $0 $TOKEN", m4rk-argument], env: { TOKEN: m4rk-variable } }
  - name: faults
    type: execute
    optional: true
    duration: 1s
    io_rate: 20
    workload: [{ op: put, path: new/, size: 1KiB }]
    expect: { errors_below: 1% }
    during:
      - { at: 0s, command: sh, args: [-c, 'echo "refused: m4rk-script $TOKEN"; exit 1'], env: { TOKEN: m4rk-during } }
      - { at: 500ms, command: sh, args: [-c, "true m4rk-quiet"] }
      - { at: 500ms, name: restart the server, command: "true", args: [restart, server] }
  - name: load
    type: execute
    duration: 1s
    workload: [{ op: put, path: new/, size: 1KiB }]
    before: [{ command: sh, args: [-c, "echo m4rk-before; exit 1"] }]
