/** The benchmarks of `npm run bench`. README.md has their figures. */

export interface Benchmark {
  readonly name: string
  readonly file: string
  readonly measures: string
}

export const BENCHMARKS: readonly Benchmark[] = [
  { name: 'speed', file: 'speed/main.ts', measures: 'the table of speed, from engine, lines, s3 and barrier' },
  { name: 'wide', file: 'wide/main.ts', measures: 'each kind of stage, operation and command beside a yardstick' },
  { name: 'engine', file: 'engine/main.ts', measures: 'the load engine beside fio' },
  { name: 'lines', file: 'lines/main.ts', measures: 'the usual lines of fio beside those of paceline load' },
  { name: 'cpu', file: 'cpu/main.ts', measures: 'the CPU time of small direct I/O beside the engines of fio' },
  { name: 'calibration', file: 'calibration/main.ts', measures: 'the figures beside a storage with known times' },
  { name: 'peaks', file: 'calibration/peaks.ts', measures: 'the peaks of a profile beside known limits' },
  { name: 'peers', file: 'peers/main.ts', measures: "the guide's plans beside mdtest, IOR and elbencho" },
  { name: 'device', file: 'engine/device.ts', measures: 'a profile of a loop device beside fio; needs root' },
  { name: 'stream', file: 'engine/stream.ts', measures: 'one lane of large direct writes beside fio' },
  { name: 'javascript', file: 'engine/javascript.ts', measures: "an agent's CPU time beside its lanes" },
  { name: 's3', file: 's3/main.ts', measures: 'CPU time and memory for object storage' },
  { name: 'fio', file: 'fio/main.ts', measures: 'how far apart hosts start a fio job' },
  { name: 'barrier', file: 'barrier/main.ts', measures: 'a barrier beside etcd and Redis' },
  { name: 'mesh', file: 'mesh/main.ts', measures: 'what 64, 256 and 1,000 agents cost each other, beside etcd' },
  { name: 'memory', file: 'memory/main.ts', measures: 'memory during long stages and listings' },
  { name: 'scale', file: 'scale/main.ts', measures: 'what ten times the objects cost' },
  { name: 'idle', file: 'idle/main.ts', measures: 'CPU time and memory of idle peers' },
  { name: 'servers', file: 'servers/main.ts', measures: 'what reading 100 servers costs the command and each server' },
  { name: 'start', file: 'start/main.ts', measures: 'the time to the first read on three hosts; needs root' },
  { name: 'journal', file: 'journal/main.ts', measures: "what verify doesn't know after a crash" },
  { name: 'editions', file: 'editions/main.ts', measures: 'what the reports so far cost in a long stage' },
  { name: 'report', file: 'report/week.ts', measures: 'CPU time and memory of a report on a week of rows' },
  { name: 'compare', file: 'compare/main.ts', measures: 'how often a comparison of runs is wrong' },
  { name: 'groups', file: 'compare/groups.ts', measures: 'how often a comparison of groups is right, and its time' },
]
