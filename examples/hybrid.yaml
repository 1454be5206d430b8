# Purpose: end a stage after a time or a number of operations, whichever comes first, at a fixed rate.
# Prerequisites: none; nothing is stored (null://).
# Command: paceline run examples/hybrid.yaml --agents 2
# Look for: "few" ends after 300 operations of each agent (1.5 s at this rate), "slow" after 2 s.

target: null:///hybrid/
concurrency: 4
# The rate of each agent, with random pauses like those of independent clients. Latencies count from the planned start.
io_rate: { iops: 200, distribution: exponential }

workload:
  - {
      op: put,
      path: "in/",
      size_spec: { type: lognormal, mean: 64KiB, std_dev: 32KiB, min: 4KiB, max: 1MiB },
      weight: 30,
    }
  - { op: stat, path: "in/", weight: 70 }

stages:
  - { name: few, type: hybrid, max_duration: 30s, expected_tasks: 300 }
  - { name: slow, type: hybrid, max_duration: 2s, expected_tasks: 1_000_000 }
