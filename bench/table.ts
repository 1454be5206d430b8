/** The benchmarks of `npm run bench`. README.md has their figures. */

import type { NamedProgram } from './by-name.ts'

export const BENCHMARKS: readonly NamedProgram[] = [
  { name: 'speed', file: 'speed/main.ts', what: 'the table of speed, from engine, lines, s3 and barrier' },
  { name: 'wide', file: 'wide/main.ts', what: 'each kind of stage, operation and command beside a yardstick' },
  { name: 'engine', file: 'engine/main.ts', what: 'the load engine beside fio' },
  { name: 'lines', file: 'lines/main.ts', what: 'the usual lines of fio beside those of paceline load' },
  { name: 'cpu', file: 'cpu/main.ts', what: 'the CPU time of small direct I/O beside the engines of fio' },
  { name: 'calibration', file: 'calibration/main.ts', what: 'the figures beside a storage with known times' },
  { name: 'peaks', file: 'calibration/peaks.ts', what: 'the peaks of a profile beside known limits' },
  { name: 'peers', file: 'peers/main.ts', what: "the guide's plans beside mdtest, IOR and elbencho" },
  { name: 'device', file: 'engine/device.ts', what: 'a profile of a loop device beside fio; needs root' },
  { name: 'stream', file: 'engine/stream.ts', what: 'one lane of large direct writes beside fio' },
  { name: 'javascript', file: 'engine/javascript.ts', what: "an agent's CPU time beside its lanes" },
  { name: 's3', file: 's3/main.ts', what: 'CPU time and memory for object storage' },
  { name: 'fio', file: 'fio/main.ts', what: 'how far apart hosts start a fio job' },
  { name: 'barrier', file: 'barrier/main.ts', what: 'a barrier beside etcd and Redis' },
  { name: 'takeover', file: 'barrier/takeover.ts', what: "from a leader's death to the next release, beside etcd" },
  { name: 'mesh', file: 'mesh/main.ts', what: 'what 64, 256 and 1,000 agents cost each other, beside etcd' },
  { name: 'memory', file: 'memory/main.ts', what: 'memory during long stages and listings' },
  { name: 'scale', file: 'scale/main.ts', what: 'what ten times the objects cost' },
  { name: 'idle', file: 'idle/main.ts', what: 'CPU time and memory of idle peers' },
  { name: 'servers', file: 'servers/main.ts', what: 'what reading 100 servers costs the command and each server' },
  { name: 'start', file: 'start/main.ts', what: 'the time to the first read on three hosts; needs root' },
  { name: 'journal', file: 'journal/main.ts', what: "what verify doesn't know after a crash" },
  { name: 'editions', file: 'editions/main.ts', what: 'what the reports so far cost in a long stage' },
  { name: 'report', file: 'report/week.ts', what: 'CPU time and memory of a report on a week of rows' },
  { name: 'compare', file: 'compare/main.ts', what: 'how often a comparison of runs is wrong' },
  { name: 'groups', file: 'compare/groups.ts', what: 'how often a comparison of groups is right, and its time' },
]
