# Purpose: include the results of any other load generator, here dd, in those of Paceline.
# Prerequisites: none.
# Command: paceline run examples/own-figures.yaml --agents 2
# Look for: the writes of both agents together, with percentiles, in the table and in the report.

stages:
  - name: dd
    type: custom
    command: sh
    # Writes one line of JSON to $PACELINE_RESULTS for each write, with its bytes and its latency in nanoseconds.
    args:
      - -c
      - |
        for i in $(seq 50); do
          from=$(date +%s%N)
          dd if=/dev/zero of="$TMPDIR/dd.$PACELINE_PEER" bs=64k count=16 conv=fsync 2> /dev/null || exit 1
          ns=$(($(date +%s%N) - from))
          echo "{\"op\":\"write\",\"count\":1,\"bytes\":1048576,\"latency_ns\":{\"$ns\":1}}" >> "$PACELINE_RESULTS"
        done
        rm "$TMPDIR/dd.$PACELINE_PEER"
