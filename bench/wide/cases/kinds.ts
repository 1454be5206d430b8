/** The kinds of stages, on files and on the mock bucket. */

import type { StageType } from '../../../src/plan/kinds/table.ts'
import { readyFolder, readyName } from '../bucket/objects.ts'
import { writeCapture, writeLog, writeTrace } from '../inputs.ts'
import { ALL_OPERATIONS, LOAD_SECONDS, runJob, stageJob, timedKeys } from '../jobs.ts'
import { bareLoop, fioJob, oneOfEach, programJob } from '../peers.ts'
import { atLeastHalf, besideOther, type Job, KIB, MIB, type Row, sizeText } from '../row.ts'
import type { Site } from '../site.ts'
import * as buckets from './buckets.ts'
import * as files from './files.ts'

/** Where a plan runs, and what plain work costs there. */
interface Storage {
  readonly name: string
  readonly get: Job
  /** `folder` only matters in the bucket: see `keepsContents`. */
  run(site: Site, folder: 'new/' | 'kept/', stages: readonly object[], agents?: number): string[]
}

const FILES: Storage = {
  name: 'files',
  get: files.GET,
  run: (site, _, stages, agents) => files.planOfFiles(site, stages, agents),
}
const BUCKET: Storage = {
  name: 'S3',
  get: buckets.GET,
  run: (site, folder, stages, agents) => buckets.planOfBucket(site, { target: buckets.S3 + folder, stages }, agents),
}
const BOTH = [FILES, BUCKET]

const SAMPLES = { type: 'prepare', ensure_objects: [{ base_uri: 'data/', count: 1000, size: '4KiB' }] }
const GETS = { workload: [{ op: 'get', path: 'data/*' }] }
const lanesOn = (storage: Storage): number => (storage === FILES ? 2 : 16)

const RANKS = 32
const STAGES = 40
const manyStages = (site: Site, stage: object): object[] =>
  Array.from({ length: site.scaled(STAGES) }, (_, at) => ({ name: `stage-${at}`, ...stage }))
const EACH_STAGE = { unit: 'stages', of: (site: Site) => site.scaled(STAGES) }
const EMPTY_COMMANDS = runJob(
  'custom stages, whole run',
  (site) => files.planOfFiles(site, manyStages(site, { type: 'custom', command: 'true' })),
  EACH_STAGE,
)

function validation(storage: Storage): Row {
  const stages = (site: Site) => [...manyStages(site, { type: 'validation' }), SAMPLES]
  const job = runJob(
    `${storage.name}: validation stages, whole run`,
    (site) => storage.run(site, 'new/', stages(site)),
    EACH_STAGE,
  )
  return { job, yardstick: EMPTY_COMMANDS }
}

/** The accelerators compute so briefly that they always wait for samples. */
function training(storage: Storage): Row {
  const pace = { batch: 32, compute: '0.01ms', accelerators: 4 }
  const stage = (site: Site) => ({ type: 'execute', ...GETS, ...timedKeys(site), concurrency: lanesOn(storage), pace })
  return atLeastHalf(
    stageJob(`${storage.name}: training`, (site) => storage.run(site, 'new/', [SAMPLES, stage(site)])),
    storage.get,
  )
}

function hybrid(storage: Storage): Row {
  const limits = (site: Site) => ({ expected_tasks: 1e9, max_duration: site.duration(2 * LOAD_SECONDS) })
  const stage = (site: Site) => ({ type: 'hybrid', ...GETS, ...limits(site), concurrency: lanesOn(storage) })
  const command = (site: Site) => storage.run(site, 'new/', [SAMPLES, stage(site)])
  return atLeastHalf(stageJob(`${storage.name}: hybrid stage`, command), storage.get)
}

function kvCache(storage: Storage, requests: number): Row {
  const stage = (site: Site) => ({
    type: 'replay',
    log: writeTrace(site, site.scaled(requests)),
    speed: 'max',
    block_size: '4KiB',
    concurrency: lanesOn(storage),
  })
  const command = (site: Site) => storage.run(site, 'new/', [stage(site)])
  return atLeastHalf(stageJob(`${storage.name}: KV cache`, command), storage.get)
}

function replayOnBucket(op: 'GET' | 'PUT', yardstick: Job): Row {
  const command = (site: Site) => {
    const count = site.scaled(buckets.MANY)
    const folder = op === 'GET' ? readyFolder(count, 4 * KIB) : 'new/'
    const log = writeLog(site, op, count, (at) => buckets.S3 + folder + readyName(at))
    return ['replay', log, '--allow', buckets.S3, '--agents', '1', '--speed', 'max', '--endpoint', site.endpoint]
  }
  return atLeastHalf(stageJob(`S3: replay of ${op.toLowerCase()}s`, command), yardstick)
}

const REPLAY_ON_FILES = atLeastHalf(
  runJob(
    'files: replay of puts, whole run',
    (site) => {
      const log = writeLog(site, 'PUT', site.scaled(files.MANY), (at) => `file:///logged/${readyName(at)}`)
      return ['replay', log, '--target', site.data, '--agents', '1', '--speed', 'max']
    },
    ALL_OPERATIONS,
  ),
  fioJob(files.smallFiles),
)

const COPIES = ['--copies', '10', '--agents', '1', '--speed', 'max']

/** Each copy gets 1,000 objects again and again. */
function copiesOfGets(storage: Storage, count: number, target: (site: Site) => string[]): Row {
  const command = (site: Site) => {
    const log = writeLog(site, 'GET', site.scaled(count), (at) => `s3://logged/${readyName(at % 1000)}`)
    return ['replay', log, '--target', ...target(site), ...COPIES, '--concurrency', String(lanesOn(storage))]
  }
  return atLeastHalf(stageJob(`${storage.name}: replay of 10 copies`, command), storage.get)
}

const CAPTURED = atLeastHalf(
  stageJob('files: replay of a captured program', (site) => [
    ...['replay', writeCapture(site, site.scaled(files.MANY)), '--target', site.data],
    ...COPIES,
  ]),
  files.RANDREAD.job,
)

/** A checkpoint is written and then read. `put` and `get` move 1 MiB with each operation. */
function checkpoint(storage: Storage, put: Job, get: Job): Row {
  const stage = (site: Site) => ({
    type: 'checkpoint',
    size: `${64 * site.scaled(RANKS)}MiB`,
    ranks: site.scaled(RANKS),
  })
  const command = (site: Site) => storage.run(site, 'new/', [stage(site)])
  const moved = { unit: 'MiB', of: (site: Site) => 64 * site.scaled(RANKS) }
  return atLeastHalf(
    runJob(`${storage.name}: checkpoint, whole run`, command, moved),
    oneOfEach('a put and a get of 1MiB', [put, get]),
  )
}

/** It counts the load, and not the cold writes before it or the audit after it. */
function integrity(storage: Storage, bytes: number, concurrency = 4): Job {
  const keys = { type: 'integrity', objects: 100, size: sizeText(bytes), concurrency }
  const command = (site: Site) => storage.run(site, 'kept/', [{ ...keys, duration: site.duration(6) }])
  return stageJob(`${storage.name}: integrity ${sizeText(bytes)}, ${concurrency} lanes`, command)
}

function integrityRows(storage: Storage): Row[] {
  const [small, large] = [integrity(storage, 16 * KIB), integrity(storage, MIB)]
  return [
    besideOther(small, { budget: 4 }),
    besideOther(large, { budget: 4 }),
    { job: small, yardstick: integrity(storage, 16 * KIB, 2), per: 'second', budget: 1 },
    { job: large, yardstick: integrity(storage, MIB, 2), per: 'second', budget: 1 },
  ]
}

/** Its agents wait for each other in each round, so plain gets are far out of reach. */
function consistency(storage: Storage): Row {
  const stage = (site: Site) => ({ type: 'consistency', duration: site.duration(4), max_duration: '12s' })
  const command = (site: Site) => storage.run(site, 'kept/', [stage(site)], 2)
  return { job: stageJob(`${storage.name}: consistency`, command), yardstick: storage.get }
}

const FIO_JOB = (site: Site): string[] => [
  'size=64m',
  'rw=randread',
  'invalidate=0',
  'time_based',
  `runtime=${site.duration(3)}`,
]
const FIO_STAGE = runJob(
  'files: fio stage, whole run',
  (site) => files.planOfFiles(site, [{ type: 'fio', job: ['[job]', ...FIO_JOB(site)].join('\n') }]),
  ALL_OPERATIONS,
)

const ofManyFiles = (type: 'prepare' | 'cleanup'): Job =>
  stageJob(
    `files: ${type}`,
    (site) => files.loadOfFiles(site, `stat --size 4KiB --count ${site.scaled(files.MANY)} --once --concurrency 2`),
    { type },
  )

const SHELL_STARTS_TRUE = programJob(
  { name: 'a shell that starts `true`', unit: 'stages' },
  () => [['sh', '-c', 'for n in $(seq 1000); do env true; done']],
  () => 1000,
)

export const KINDS: Readonly<Record<StageType, readonly Row[]>> = {
  validation: BOTH.map(validation),
  prepare: [
    atLeastHalf(ofManyFiles('prepare'), files.PUT_LOOP),
    atLeastHalf(buckets.onMany('prepare', 'stat --size 4KiB', { type: 'prepare' }), buckets.PUT),
  ],
  // The rows of the operations are execute stages too.
  execute: BOTH.map(training),
  hybrid: BOTH.map(hybrid),
  cleanup: [
    atLeastHalf(ofManyFiles('cleanup'), files.DELETE_LOOP),
    atLeastHalf(buckets.onMany('cleanup', 'put --size 1', { type: 'cleanup', unit: 'objects' }), buckets.S5CMD_RM),
  ],
  custom: [{ job: EMPTY_COMMANDS, yardstick: SHELL_STARTS_TRUE }],
  fio: [
    atLeastHalf(
      { ...FIO_STAGE, needs: 'fio' },
      fioJob((site) =>
        FIO_JOB(site)
          .map((key) => `--${key}`)
          .join(' '),
      ),
    ),
  ],
  replay: [
    replayOnBucket('GET', buckets.GET),
    replayOnBucket('PUT', buckets.PUT),
    kvCache(FILES, 40_000),
    kvCache(BUCKET, 10_000),
  ],
  replay_copies: [
    REPLAY_ON_FILES,
    CAPTURED,
    copiesOfGets(FILES, 50_000, (site) => [`file://${site.data}`]),
    copiesOfGets(BUCKET, 10_000, (site) => [`${buckets.S3}kept/`, '--endpoint', site.endpoint]),
  ],
  checkpoint: [
    checkpoint(FILES, bareLoop('put', 1000, MIB), bareLoop('get', 1000, MIB)),
    checkpoint(BUCKET, buckets.PUT_MIB, buckets.GET_MIB),
  ],
  integrity: BOTH.flatMap(integrityRows),
  consistency: BOTH.map(consistency),
}
