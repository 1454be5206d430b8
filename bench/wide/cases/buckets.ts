/** The operations on the mock bucket, with one thread. Plain gets and puts are the yardstick of most others. */

import type { OpName } from '../../../src/work/operations.ts'
import { readyFolder, readyName } from '../bucket/objects.ts'
import { runPlan, type StageChoice, stageJob, timedFlags, timedKeys } from '../jobs.ts'
import { bareClient, bareLoop, s5cmdJob, shareOfCore } from '../peers.ts'
import { atLeastHalf, besideOther, type Job, KIB, MIB, NO_SLOWER, type Row, sizeText } from '../row.ts'
import type { Site } from '../site.ts'

const SERVICES = { S3: 's3://bench/', Azure: 'az://account/bench/', Google: 'gs://bench/' }
type Service = keyof typeof SERVICES
export const { S3 } = SERVICES

/** Objects of a job that uses each once. */
export const MANY = 100_000
const LISTED = 10_000
const LANES = 16
const LARGE = 32 * MIB
const LARGE_LANES = 4
const IN_PARTS = '--set part_size=8MiB --set part_concurrency=4'

export function loadOfBucket(site: Site, target: string, words: string): string[] {
  const unchecked = dropsContents(site, target) ? ['--set', 'check_puts=false'] : []
  return ['load', target, ...words.split(' '), '--set', 'threads=1', '--endpoint', site.endpoint, ...unchecked]
}

export function planOfBucket(
  site: Site,
  plan: { readonly target: string; [key: string]: unknown },
  agents = 1,
): string[] {
  const keys = { threads: 1, ...(dropsContents(site, plan.target) && { check_puts: false }) }
  return [...runPlan(site, { ...keys, ...plan }, agents), '--endpoint', site.endpoint]
}

/** Tells whether a cleanup would miss the contents that the mock has dropped. Versions before 0.12 don't look, and refuse the key. */
function dropsContents(site: Site, target: string): boolean {
  return site.checksPuts && target.endsWith('/new/')
}

function timed(name: string, folder: string, words: string, service: Service = 'S3'): Job {
  const command = (site: Site) => loadOfBucket(site, SERVICES[service] + folder, `${words} ${timedFlags(site)}`)
  return stageJob(`${service}: ${name}`, command)
}

const lanesFor = (bytes: number): number => (bytes === LARGE ? LARGE_LANES : LANES)

function onReady(name: string, bytes: number, words: string, service?: Service): Job {
  return timed(name, readyFolder(1000, bytes), `${words} --existing --concurrency ${lanesFor(bytes)}`, service)
}

function putting(bytes: number, variant = '', flags = '', service?: Service): Job {
  const words = `put --size ${sizeText(bytes)} --concurrency ${lanesFor(bytes)} ${flags}`
  return timed(`put ${sizeText(bytes)} ${variant}`.trim(), 'new/', words.trim(), service)
}

function listing(op: 'list' | 'versions', service: Service = 'S3'): Job {
  const target = SERVICES[service] + readyFolder(LISTED, 4 * KIB)
  const plan = (site: Site) => ({ target, concurrency: LANES, ...timedKeys(site), workload: [{ op, path: '' }] })
  return stageJob(`${service}: ${op}`, (site) => planOfBucket(site, plan(site)), { unit: 'objects', each: LISTED })
}

/** A stage of a load on many objects, each of which is used once. */
export function onMany(name: string, words: string, choice?: StageChoice): Job {
  const command = (site: Site) => loadOfBucket(site, `${S3}new/`, `${words} --count ${site.scaled(MANY)} --once`)
  return stageJob(`S3: ${name}`, command, choice)
}

const getting = (bytes: number): Job => onReady(`get ${sizeText(bytes)}`, bytes, 'get')
export const [GET, GET_MIB, GET_LARGE] = [getting(4 * KIB), getting(MIB), getting(LARGE)]
export const [PUT, PUT_MIB, PUT_LARGE] = [putting(4 * KIB), putting(MIB), putting(LARGE)]
const LIST = listing('list')

const manyReady = (site: Site): string => `${S3}${readyFolder(site.scaled(MANY), 4 * KIB)}*`
export const S5CMD_RM = s5cmdJob('rm', manyReady)

/** Their budget is beside warp, in the benchmark `s3`. */
function besideBareClient(job: Job, method: 'GET' | 'PUT', bytes: number): Row {
  const key = method === 'GET' ? readyFolder(1, bytes) + readyName(0) : 'new/bare'
  return { job, yardstick: bareClient(method, key, bytes, lanesFor(bytes)) }
}

const LOGGED_GETS = stageJob('S3: get 4KiB with op_log', (site) => {
  const workload = [{ op: 'get', path: '*' }]
  const target = S3 + readyFolder(1000, 4 * KIB)
  return planOfBucket(site, { target, concurrency: LANES, ...timedKeys(site), workload, op_log: true })
})

/** A light load needs many seconds until its code is compiled, and CPU time is counted in steps of 10 ms. */
const PACED_GETS = stageJob('S3: 500 gets a second', (site) => {
  const words = `get --existing --io-rate 500 --warmup ${site.duration(5)} --duration ${site.duration(5)}`
  return loadOfBucket(site, S3 + readyFolder(1000, 4 * KIB), words)
})

export const BUCKET_OPERATIONS: Partial<Record<OpName, readonly Row[]>> = {
  get: [
    besideBareClient(GET, 'GET', 4 * KIB),
    besideBareClient(GET_MIB, 'GET', MIB),
    besideBareClient(GET_LARGE, 'GET', LARGE),
    besideOther(GET, { budget: NO_SLOWER }),
    atLeastHalf(onReady(`get ${sizeText(LARGE)} in parts`, LARGE, `get ${IN_PARTS}`), GET_LARGE),
    atLeastHalf(timed('verified get 4KiB', 'kept/', 'get --size 4KiB --count 1000 --verify'), GET),
    atLeastHalf(timed('verified get 1MiB', 'kept/', 'get --size 1MiB --count 32 --verify'), GET_MIB),
    atLeastHalf(LOGGED_GETS, GET),
    atLeastHalf(onReady('5,000 gets a second', 4 * KIB, 'get --io-rate 5000'), GET),
    { job: PACED_GETS, yardstick: shareOfCore(0.15, 500), budget: 1 },
    atLeastHalf(onReady('get 4KiB', 4 * KIB, 'get', 'Azure'), GET),
    atLeastHalf(onReady('get 4KiB', 4 * KIB, 'get', 'Google'), GET),
  ],
  put: [
    besideBareClient(PUT, 'PUT', 4 * KIB),
    besideBareClient(PUT_MIB, 'PUT', MIB),
    besideBareClient(PUT_LARGE, 'PUT', LARGE),
    besideOther(PUT, { budget: NO_SLOWER }),
    atLeastHalf(putting(LARGE, 'in parts', IN_PARTS), PUT_LARGE),
    atLeastHalf(putting(4 * KIB, 'with md5', '--set checksum=md5'), PUT),
    atLeastHalf(putting(MIB, 'with md5', '--set checksum=md5'), bareLoop('md5', 400, MIB)),
    atLeastHalf(putting(4 * KIB, 'with sign_payload', '--set sign_payload=true'), PUT),
    atLeastHalf(putting(MIB, 'with sign_payload', '--set sign_payload=true'), bareLoop('sha256', 800, MIB)),
    atLeastHalf(putting(4 * KIB, '', '', 'Azure'), PUT),
    atLeastHalf(putting(4 * KIB, '', '', 'Google'), PUT),
  ],
  stat: [
    atLeastHalf(onReady('stat', 4 * KIB, 'stat'), GET),
    atLeastHalf(onReady('stat', 4 * KIB, 'stat', 'Google'), GET),
  ],
  list: [
    atLeastHalf(LIST, s5cmdJob('ls', manyReady)),
    atLeastHalf(listing('list', 'Azure'), LIST),
    atLeastHalf(listing('list', 'Google'), LIST),
  ],
  delete: [
    atLeastHalf(onMany('delete', 'delete --size 1'), GET),
    atLeastHalf(onMany('multi_delete', 'multi_delete --size 1', { unit: 'objects' }), S5CMD_RM),
  ],
  copy: [atLeastHalf(timed('copy', 'new/', 'copy --size 4KiB --count 100'), PUT)],
  tag: [atLeastHalf(timed('tag', 'new/', 'tag --size 4KiB --count 100'), PUT)],
  versions: [atLeastHalf(listing('versions'), LIST)],
  read: [atLeastHalf(onReady('ranges of 4KiB', LARGE, 'randread --block-size 4KiB'), GET)],
}
