# Purpose: measure how long a language model waits for the cached start of a prompt.
# Prerequisites: sh and awk, which make up a trace of 20 conversations. With a real trace, leave out that stage.
# Command: paceline run examples/kv-cache.yaml
# Look for: the share of hits in memory and from the storage, and the time to load a prefix.

target: file:///tmp/paceline/ai/
stages:
  - { type: validation }
  - name: make-trace
    type: custom
    command: sh
    args: [-c, 'mkdir -p "$(dirname "$TRACE")" && awk "$PROGRAM" > "$TRACE.$$" && mv "$TRACE.$$" "$TRACE"']
    env:
      TRACE: /tmp/paceline/kv-trace.jsonl
      PROGRAM: | # Each request repeats its conversation so far, and adds one block.
        BEGIN {
          for (n = 1; n <= 200; n++) {
            talk = n * n * n % 211 % 20
            ids[talk] = ids[talk] ", " n
            printf "{\"timestamp\": %d, \"hash_ids\": [0%s]}\n", 10 * n, ids[talk]
          }
        }
  - { name: serve, type: replay, log: /tmp/paceline/kv-trace.jsonl, cache_blocks: 50, block_size: 256KiB }
  - { type: cleanup }
