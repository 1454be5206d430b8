/** The operations on files. They go through the page cache, so that only the client limits them. */

import type { OpName } from '../../../src/work/operations.ts'
import { ALL_OPERATIONS, LOAD_SECONDS, runJob, runPlan, type StageChoice, stageJob, timedFlags } from '../jobs.ts'
import { bareLoop, fioCommand, fioJob, fioOperations, programJob } from '../peers.ts'
import { atLeastHalf, besideOther, type Job, KIB, MIB, NO_SLOWER, type Row, sizeText } from '../row.ts'
import type { Site } from '../site.ts'

/** Small files of a job that uses each once. */
export const MANY = 200_000
/** Files of 1 MiB. */
const FEW = 2000
const LISTED = 1000

export function loadOfFiles(site: Site, words: string): string[] {
  return ['load', `file://${site.data}`, ...words.split(' ')]
}

export function planOfFiles(site: Site, stages: readonly object[], agents = 1): string[] {
  return runPlan(site, { target: `file://${site.data}/`, stages }, agents)
}

function phase(name: string, words: (site: Site) => string, choice?: StageChoice): Job {
  return stageJob(`files: ${name}`, (site) => loadOfFiles(site, `${words(site)} --concurrency 2`), choice)
}

const timed = (name: string, words: string): Job => phase(name, (site) => `${words} ${timedFlags(site)}`)
const once = (name: string, words: string, count: number): Job =>
  phase(name, (site) => `${words} --count ${site.scaled(count)} --once`)

function blocks(op: 'read' | 'write' | 'randread' | 'randwrite', bytes: number): Row {
  const size = sizeText(bytes)
  const fio = fioJob(
    (site) =>
      `--numjobs=2 --size=64m --rw=${op} --bs=${bytes} --invalidate=0 --time_based --runtime=${site.duration(LOAD_SECONDS)}`,
  )
  return atLeastHalf(timed(`${op} ${size}`, `${op} --size 64MiB --count 2 --block-size ${size}`), fio)
}

export const GET = timed('get 4KiB', 'get --size 4KiB --count 1000')
export const PUT_LOOP = bareLoop('put', MANY, 4 * KIB)
export const DELETE_LOOP = bareLoop('delete', MANY, 4 * KIB)
export const RANDREAD = blocks('randread', 4 * KIB)

/** The flags with which fio writes small files. */
export function smallFiles(site: Site): string {
  const files = `--numjobs=2 --nrfiles=${site.scaled(MANY / 2)} --filesize=4k --bs=4k`
  return `${files} --rw=write --openfiles=1 --file_service_type=sequential --create_on_open=1 --fallocate=none`
}

const FILES = { unit: 'files', of: (site: Site) => site.scaled(MANY) }

/** A whole run on files that another program has made, beside a command of the shell. */
function onExisting(op: 'get' | 'stat', name: string, script: string): Row {
  const make = (site: Site) => site.script('bare.ts', 'put', site.data, site.scaled(MANY), 4 * KIB)
  const ours = async (site: Site) => {
    await make(site)
    return loadOfFiles(site, `${op} --existing --once --concurrency 2`)
  }
  const theirs = async (site: Site) => {
    await make(site)
    return [['sh', '-c', script]]
  }
  return atLeastHalf(
    runJob(`files: ${op} of existing files, whole run`, ours, FILES),
    programJob({ name, unit: FILES.unit }, theirs, FILES.of),
  )
}

const PUT_AND_CLEANUP = atLeastHalf(
  runJob(
    'files: put 4KiB and cleanup, whole run',
    (site) => loadOfFiles(site, `put --size 4KiB --count ${site.scaled(MANY)} --once --concurrency 2`),
    FILES,
  ),
  programJob(
    { name: 'fio, then find -delete', unit: FILES.unit, needs: 'fio' },
    (site) => [fioCommand(site, smallFiles(site)), ['find', site.data, '-type', 'f', '-delete']],
    FILES.of,
  ),
)

const MKDIR_AND_CLEANUP = atLeastHalf(
  runJob(
    'files: mkdir and cleanup, whole run',
    (site) => loadOfFiles(site, `mkdir --count ${site.scaled(MANY)} --once --concurrency 2`),
    ALL_OPERATIONS,
  ),
  bareLoop('mkdir and rmdir', MANY),
)

const WRITE_AND_VERIFY = atLeastHalf(
  runJob(
    'files: write and verify, whole run',
    (site) => loadOfFiles(site, `write read --size ${site.scaled(1024)}MiB --count 2 --concurrency 2 --once --verify`),
    ALL_OPERATIONS,
  ),
  fioJob(
    (site) => `--numjobs=2 --size=${site.scaled(1024)}m --bs=1m --rw=write --verify=crc32c --fallocate=none --unlink=1`,
  ),
)

const PACED_READS = atLeastHalf(
  runJob(
    'files: 10,000 reads a second, whole run',
    (site) => loadOfFiles(site, `randread --size 64MiB --io-rate 10000 --duration ${site.duration(5)} --concurrency 1`),
    ALL_OPERATIONS,
  ),
  fioJob((site) => `--size=64m --rw=randread --rate_iops=10000 --time_based --runtime=${site.duration(5)}`),
)

const DEPTHS = Array.from({ length: 20 }, (_, at) => at + 1)
const SWEEP = atLeastHalf(
  runJob(
    'files: sweep of 20 short steps, whole run',
    (site) => loadOfFiles(site, `randread --size 64MiB --duration ${site.duration(0.2)} --concurrency ${DEPTHS}`),
    ALL_OPERATIONS,
  ),
  programJob(
    { name: 'fio, 20 times', unit: 'operations', needs: 'fio' },
    (site) => {
      const flags = `--size=64m --filename=file --rw=randread --time_based --runtime=${site.duration(0.2)}`
      return DEPTHS.map((depth) => fioCommand(site, `${flags} --numjobs=${depth}`))
    },
    fioOperations,
  ),
)

export const FILE_OPERATIONS: Partial<Record<OpName, readonly Row[]>> = {
  get: [
    atLeastHalf(GET, bareLoop('get', MANY / 2, 4 * KIB)),
    besideOther(GET, { budget: NO_SLOWER }),
    atLeastHalf(timed('get 1MiB', 'get --size 1MiB --count 1000'), bareLoop('get', FEW / 2, MIB)),
    onExisting('get', 'find and cat', 'find data -type f -print0 | xargs -0 -P2 cat > /dev/null'),
  ],
  put: [
    atLeastHalf(once('put 4KiB', 'put --size 4KiB', MANY), PUT_LOOP),
    atLeastHalf(once('put 1MiB', 'put --size 1MiB', FEW), bareLoop('put', FEW, MIB)),
    PUT_AND_CLEANUP,
  ],
  stat: [
    atLeastHalf(timed('stat', 'stat --count 1000'), bareLoop('stat', MANY / 2)),
    onExisting('stat', 'find -size', 'find data -type f -size +1 > /dev/null'),
  ],
  list: [atLeastHalf(timed('list of 1,000 names', `list --count ${LISTED}`), bareLoop('list', LISTED))],
  delete: [atLeastHalf(once('delete', 'delete --size 4KiB', MANY), DELETE_LOOP)],
  read: [RANDREAD, besideOther(RANDREAD.job, { budget: NO_SLOWER }), blocks('read', MIB), PACED_READS, SWEEP],
  write: [blocks('randwrite', 4 * KIB), blocks('write', MIB), WRITE_AND_VERIFY],
  mkdir: [atLeastHalf(once('mkdir', 'mkdir', MANY), bareLoop('mkdir', MANY)), MKDIR_AND_CLEANUP],
  rmdir: [atLeastHalf(once('rmdir', 'mkdir rmdir', MANY), bareLoop('rmdir', MANY))],
  rename: [atLeastHalf(timed('rename', 'rename --count 1000'), bareLoop('rename', MANY / 2))],
  setattr: [atLeastHalf(timed('setattr', 'setattr --count 1000'), bareLoop('setattr', MANY / 2))],
}
