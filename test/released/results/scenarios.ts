/** The runs that the samples come from. A scenario is run by the release that brought its features, and by all later ones. */

import { isBefore, type Release } from './samples.ts'

/** Results name their targets, so the path is the same on every machine. */
export const PLACE = '/tmp/paceline-sample'
export const BUCKET = 'sample'

const DATA = `${PLACE}/data`

export interface Scenario {
  readonly name: string
  readonly since: Release
  /** Saved as plan.yaml in `PLACE`. */
  readonly plan?: object
  /** Other files for `PLACE`. */
  readonly files?: Readonly<Record<string, string>>
  /** Default: it runs the plan. */
  readonly command?: readonly string[]
  readonly flags?: readonly string[]
  /** Default: 2. */
  readonly agents?: number
}

/** In the form that the first release understands. */
function planOf(stages: readonly object[], keys: object = {}, barrier: object = {}): object {
  return {
    target: `file://${DATA}/`,
    duration: '1s',
    concurrency: 2,
    io_rate: { iops: 30, distribution: 'fixed' },
    prepare: { ensure_objects: [{ base_uri: 'objects/', count: 12, size: '16KiB' }] },
    workload: [GET],
    ...keys,
    distributed: { barrier_sync: barrier, stages: stages.map((stage, at) => ({ order: at + 1, ...stage })) },
  }
}

function load(name: string, keys: object = {}): object {
  return { name, type: 'execute', ...keys }
}

function shell(name: string, script: string): object {
  return { name, command: 'sh', args: ['-c', script] }
}

function custom(name: string, script: string): object {
  return { type: 'custom', ...shell(name, script) }
}

function during(name: string, script: string): object {
  return { during: [{ at: '1s', ...shell(name, script) }] }
}

function jsonLines(count: number, lineOf: (index: number) => object): string {
  return Array.from({ length: count }, (_, index) => `${JSON.stringify(lineOf(index))}\n`).join('')
}

const GET = { op: 'get', path: 'objects/*' }
const PUT = { op: 'put', path: 'new/', size: '4KiB' }
const MISS = { op: 'get', path: 'nothing' }
const FILL = { name: 'fill', type: 'prepare' }
const CLEAN = { name: 'clean', type: 'cleanup' }
const INTEGRITY = { name: 'failover', type: 'integrity', duration: '6s', objects: 6, size: '4KiB' }
const MAJORITY = { type: 'majority' }
const ON_S3 = { target: `s3://${BUCKET}/data/` }
const NOTE_PIDS = custom('note-pids', `echo $PPID > ${PLACE}/$PACELINE_PEER.pid`)
const KILL_ONE = during('kill', `kill -KILL $(cat ${PLACE}/agent-3.pid)`)
const TAKE_AWAY = during('away', `cd ${PLACE}; mv data gone; touch data; sleep 2; rm data; mv -T gone data`)
/** Lanes keep their folders open, so they wouldn't miss a folder that has moved. */
const HIDE_FILES = during('away', `cd ${DATA}; mv objects/* .; sleep 2; mv *.dat objects`)
const FIO_JOB = '[global]\nsize=256k\ntime_based=1\nruntime=1\nrate_iops=30\n[r]\nrw=randread\n[w]\nrw=write\nfsync=4\n'

const OPERATION_LOG = [
  'idx\tthread\top\tclient_id\tn_objects\tbytes\tendpoint\tfile\terror\tstart\tfirst_byte\tend\tduration_ns\n',
  ...Array.from({ length: 10 }, (_, index) => {
    const time = `2020-01-01T00:00:00.${index}00Z`
    return `${index}\t0\t${index < 5 ? 'PUT' : 'GET'}\ta\t1\t4096\t\tlogged/${index % 5}\t\t${time}\t\t${time}\t1000\n`
  }),
].join('')

const SCENARIOS: readonly Scenario[] = [
  {
    name: 'loads',
    since: '13608b9',
    plan: planOf(
      [
        { name: 'check', type: 'validation' },
        FILL,
        load('mixed', {
          duration: '2s',
          warmup_period: '500ms',
          workload: [GET, PUT, { ...PUT, size: '600KiB' }, { ...GET, op: 'stat' }, { op: 'list', path: 'objects/' }],
        }),
        { name: 'few', type: 'hybrid', max_duration: '30s', expected_tasks: 10 },
        custom('command', 'echo hello'),
        CLEAN,
      ],
      { verify: true, op_log: true },
    ),
  },
  {
    name: 'endpoints',
    since: '13608b9',
    plan: planOf([FILL, load('read'), CLEAN], {
      target: undefined,
      multi_endpoint: { endpoints: [`file://${DATA}/a/`, `file://${DATA}/b/`] },
      prepare: { ensure_objects: [{ base_uri: 'objects/', count: 12, size: '4KiB', use_multi_endpoint: true }] },
      workload: [{ ...GET, use_multi_endpoint: true }],
    }),
  },
  {
    name: 'tree',
    since: '13608b9',
    plan: planOf([FILL, load('read')], {
      prepare: {
        directory_structure: { width: 2, depth: 2, files_per_dir: 2 },
        ensure_objects: [{ count: 0, size: '4KiB' }],
      },
      workload: [{ op: 'get', path: '/' }],
    }),
  },
  { name: 's3', since: '13608b9', plan: planOf([FILL, load('mixed', { workload: [GET, PUT] }), CLEAN], ON_S3) },
  {
    name: 'errors',
    since: '13608b9',
    plan: planOf([FILL, load('misses', { duration: '3s', workload: [{ ...GET, weight: 25 }, MISS] })]),
  },
  {
    name: 'aborted',
    since: '13608b9',
    plan: planOf([
      FILL,
      { ...custom('may-fail', 'exit 3'), optional: true },
      custom('fails', 'if [ $PACELINE_PEER = agent-2 ]; then sleep 1; exit 4; else sleep 20; fi'),
      load('never'),
    ]),
  },
  {
    name: 'crash',
    since: '13608b9',
    agents: 3,
    plan: planOf(
      [FILL, custom('die', '[ $PACELINE_PEER != agent-3 ] || kill -KILL $PPID'), load('read')],
      {},
      MAJORITY,
    ),
  },
  {
    name: 'late',
    since: '13608b9',
    agents: 3,
    plan: planOf([
      FILL,
      {
        ...custom('late', '[ $PACELINE_PEER != agent-3 ] || sleep 3'),
        barrier: { type: 'best_effort', agent_barrier_timeout: '2s' },
      },
      load('read', { duration: '2s' }),
      {
        ...custom('straggles', '[ $PACELINE_PEER != agent-2 ] || sleep 8'),
        barrier: { ...MAJORITY, straggler_grace: '1s' },
      },
      CLEAN,
    ]),
  },
  {
    name: 'fio',
    since: 'a088e70',
    plan: planOf([
      { name: 'fio', type: 'fio', job: FIO_JOB },
      custom('figures', `echo '{"op":"sync","count":3,"latency_ns":{"90000":3}}' > "$PACELINE_RESULTS"`),
    ]),
  },
  {
    name: 'curves',
    since: 'fc729b4',
    plan: planOf([
      FILL,
      load('whole', { steps: { concurrency: [1, 2] }, stop_when: { p99_above: '10s' } }),
      load('stopped', { steps: { concurrency: [1, 2, 4, 8] }, stop_when: { p99_above: '0.001ms' } }),
    ]),
  },
  {
    name: 'replay',
    since: 'fc729b4',
    files: { 'log.tsv': OPERATION_LOG },
    command: ['replay', 'log.tsv', '--target', `file://${DATA}/`],
  },
  {
    name: 'limits',
    since: '14a31d5',
    plan: planOf([
      FILL,
      load('met', { workload: [GET, PUT], expect: { p99_below: '10s', put: { ops_above: 1 } } }),
      load('missed', { repeat: 2, expect: { ops_above: 1000 } }),
      load('steady', { until_steady: { round: '1s', window: 3, at_most: 4 } }),
    ]),
  },
  {
    name: 'training',
    since: '14a31d5',
    files: { 'trace.jsonl': jsonLines(10, (index) => ({ timestamp: 50 * index, hash_ids: [0, 1 + (index % 3)] })) },
    plan: planOf(
      [
        FILL,
        load('train', { pace: { batch: 1, compute: '100ms', accelerators: 1 }, epochs: 2, cache: 'drop' }),
        { name: 'save', type: 'checkpoint', size: '64KiB', ranks: 2, count: 2 },
        { name: 'serve', type: 'replay', log: `${PLACE}/trace.jsonl`, cache_blocks: 3, block_size: '4KiB' },
      ],
      { io_rate: undefined, duration: undefined },
    ),
  },
  {
    name: 's3-operations',
    since: '14a31d5',
    plan: planOf(
      [
        FILL,
        load('mixed', {
          workload: [
            { ...GET, op: 'copy' },
            { ...GET, range_size: '4KiB' },
          ],
        }),
      ],
      ON_S3,
    ),
  },
  {
    name: 'blocks',
    since: 'fee0bd6',
    plan: planOf([
      FILL,
      load('write', { workload: [{ ...GET, op: 'write', block_size: '4KiB', sync: true }] }),
      load('read', { epochs: 1, shift: 1, workload: [{ ...GET, op: 'read', block_size: '4KiB' }] }),
      load('metadata', {
        workload: [
          { ...GET, op: 'setattr' },
          { op: 'mkdir', path: 'folders/' },
        ],
      }),
    ]),
  },
  {
    name: 'failover',
    since: 'fee0bd6',
    plan: planOf([{ ...INTEGRITY, ...TAKE_AWAY, expect: { pause_below: '20s' } }, CLEAN]),
  },
  {
    name: 'lost-data',
    since: 'fee0bd6',
    plan: planOf([{ ...INTEGRITY, duration: '2s', settle: '1s', ...during('lose', `find ${DATA} -type f -delete`) }]),
  },
  {
    name: 'pause',
    since: 'fee0bd6',
    plan: planOf([FILL, load('read', { duration: '7s', ...HIDE_FILES, expect: { pause_below: '20s' } })], {
      error_handling: { max_total_errors: 10_000, error_rate_threshold: 10_000, max_error_share: 1 },
    }),
  },
  {
    name: 'commands',
    since: 'fee0bd6',
    plan: planOf([
      FILL,
      load('on-agent', { duration: '2s', during: [{ at: '500ms', on: 'agent-1', ...shell('works', 'true') }] }),
      load('on-submitter', { duration: '2s', ...during('fails', 'exit 3') }),
    ]),
  },
  {
    name: 'kill',
    since: 'fee0bd6',
    agents: 3,
    plan: planOf([FILL, load('first'), load('second')], {}, MAJORITY),
    flags: ['--kill', 'leader@first'],
  },
  { name: 'profile', since: 'fee0bd6', agents: 1, command: ['profile', DATA, '--time', '10s', '--size', '64MiB'] },
  { name: 'check', since: '3380ace', command: ['check', DATA, '--duration', '5s'] },
  {
    name: 'search',
    since: '3380ace',
    plan: planOf([FILL, load('search', { steps: { io_rate: 'auto' }, stop_when: { p99_above: '0.001ms' } })]),
  },
  {
    name: 'back-in-time',
    since: '3380ace',
    agents: 3,
    plan: planOf([FILL, load('first'), load('second')], {}, { ...MAJORITY, rejoin: '2m' }),
    flags: ['--kill', 'agent-3@first', '--back-after', '1s'],
  },
  {
    name: 'back-too-late',
    since: '3380ace',
    agents: 3,
    plan: planOf([FILL, load('first'), load('second', { duration: '20s' }), CLEAN], {}, { ...MAJORITY, rejoin: '1s' }),
    flags: ['--kill', 'agent-3@first', '--back-after', '5s'],
  },
  {
    name: 'restart',
    since: '3380ace',
    agents: 3,
    plan: planOf(
      [NOTE_PIDS, { ...INTEGRITY, ...KILL_ONE, expect: { pause_below: '60s' } }],
      {},
      { ...MAJORITY, rejoin: '2m' },
    ),
  },
  {
    name: 'slow-restart',
    since: '3380ace',
    agents: 3,
    plan: planOf(
      [NOTE_PIDS, FILL, load('read', { duration: '15s', ...KILL_ONE }), CLEAN],
      {},
      { ...MAJORITY, rejoin: '100ms' },
    ),
  },
  {
    name: 'turns',
    since: '3380ace',
    plan: planOf([
      FILL,
      load('turns', {
        duration: '4s',
        steps: { 'env.HOST': ['a', 'b'] },
        ...during('nothing', 'true'),
        expect: { recovery_below: '20s' },
      }),
    ]),
  },
  {
    name: 'narrow-limits',
    since: 'd3d8a52',
    plan: planOf(
      [
        FILL,
        load('mixed', {
          requirement: 'A log',
          workload: [GET, { ...PUT, name: 'log' }],
          expect: { each_agent: { ops_above: 1 }, entries: { log: { p99_below: '10s' } } },
        }),
        load('scaling', { steps: { agents: [1, 2] }, expect: { efficiency_above: '50%' } }),
      ],
      { source: 'A sample' },
    ),
  },
  {
    name: 'diagnose',
    since: 'd3d8a52',
    command: ['diagnose', DATA, '--time', '1s', '--block-size', '64KiB', '--concurrency', '1'],
  },
  {
    name: 'line',
    since: '078be1d3',
    command: ['load', DATA, 'read', '--size', '8m', '--concurrency', '1,4', '--duration', '1s', '--label', 'old'],
  },
  {
    name: 'jobs',
    since: '5405b20a',
    command: ['load', DATA, 'randread', '--size', '8m', '--jobs', '2', '--depth', '4', '--duration', '1s'],
  },
  {
    name: 'every-row',
    since: '0efdf968',
    plan: planOf([FILL, load('read', { duration: '2s' })], { perf_log: { interval: '200ms' } }),
  },
  {
    name: 'neighbour',
    since: 'c35a97ac',
    command: ['load', DATA, 'get', '--size=16k', '--count=12', '--io-rate=30', '--duration=2s'],
    flags: ['--beside', 'put --io-rate 10', '--before-each', 'true'],
  },
  {
    // That release read 4k as 4,000 bytes.
    name: 'short-sizes',
    since: 'c35a97ac',
    plan: planOf([FILL, load('put', { workload: [{ ...PUT, size: '4k' }] }), CLEAN]),
  },
  {
    // That release kept checksums of private texts, and quoted a failed command.
    name: 'private-texts',
    since: 'e5441bd4',
    plan: planOf([FILL, load('read', { duration: '2s', ...during('login', 'echo no such user; false') }), CLEAN]),
  },
  {
    // That release didn't check puts after a command.
    name: 'unchecked-puts',
    since: 'e5441bd4',
    plan: planOf([FILL, load('put', { workload: [PUT] }), custom('restart', 'true'), CLEAN]),
  },
  {
    // The answer is the knee, and a later step is faster.
    name: 'knee',
    since: 'e5441bd4',
    agents: 1,
    plan: planOf(
      [FILL, load('read', { steps: { concurrency: [1, 2, 32, 64] }, duration: '2s', expect: { p99_below: '10s' } })],
      { ...ON_S3, io_rate: undefined },
    ),
  },
]

export function scenariosOf(release: Release): Scenario[] {
  return SCENARIOS.filter(({ since }) => !isBefore(release, since))
}
