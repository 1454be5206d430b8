/** Leads from the words of fio, warp, elbencho, COSBench and sai3-bench to the keys and values of a plan. */

import { kinds, STAGE_FOR_TRACES, stageTypes } from '../kinds/mod.ts'
import type { Path } from '../language/schema-walk.ts'

/** What to write, and the words that other tools have for it. */
const advice: Readonly<Record<string, string>> = {
  '"io_rate", in operations per second and agent': 'rate rate_iops iops rps rps_limit thinktime',
  '"io_rate" in bytes per second and agent, such as 200MiB/s': 'limitread limitwrite bandwidth bwlimit',
  '"concurrency", the operations in progress on each agent': 'concurrent max_concurrent workers lanes queue_depth qd',
  '"concurrency", or "depth" in a stage of blocks': 'iodepth',
  '"jobs" in a stage of blocks, or else "concurrency"': 'numjobs jobs',
  '"duration"': 'runtime time_based timelimit time',
  '"warmup_period"': 'ramp_time warmup warm_up rampup',
  '"block_size" in a workload entry with op: read or write': 'bs blocksize block',
  '"op" in a workload entry': 'rw readwrite operation read write',
  '"weight" in each workload entry':
    'rwmixread rwmixwrite rwmixpct get_distrib put_distrib stat_distrib delete_distrib ratio percent',
  '"pattern" in a workload entry': 'rand random',
  '"size" in prepare.ensure_objects, or in a put': 'filesize obj_size objsize',
  '"count" in prepare.ensure_objects': 'nrfiles files objects',
  '"directory_structure" in prepare': 'dirs',
  '"target"': 'directory filename bucket dir prefix container containers cprefix',
  'a target that starts with direct://': 'direct buffered',
  '"sync" in a workload entry': 'fsync fdatasync end_fsync',
  '"cache: drop"': 'invalidate dropcache',
  '"reserve: true" in prepare.ensure_objects': 'fallocate preallocate',
  '"repeat"': 'loops iterations runs',
  '"until_steady"': 'steadystate ss autoterm',
  '"expected_tasks", the most operations of each agent': 'number_ios totalops',
  '"epochs: 1" to use all data once': 'io_size norandommap',
  '"part_size"': 'partsize multipart',
  '"page_size" in a list entry': 'max_keys maxkeys maxresults',
  '"cleanup: true" in prepare': 'unlink delfiles deldirs',
  '--no-cleanup': 'noclear keep_data',
  '"agents" in distributed, or --hosts': 'hosts client clients warp_client',
  '--endpoint, or "multi_endpoint"': 'host endpoint s3endpoints',
  '"paceline run --insecure" or "paceline node --insecure"; a plan cannot turn off the check of certificates':
    'insecure no_verify_ssl',
  'one workload entry for each "block_size", each with its "weight"': 'bssplit bsrange',
  '"size: { type: log_uniform, min: 40KiB, max: 10MiB }"': 'obj_randsize randsize',
  '"skew: { zipf: 1.2 }" in a workload entry': 'random_distribution',
  '"compress_factor" beside the size': 'buffer_compress_percentage',
  '"dedup_factor" beside the size': 'dedupe_percentage',
  'no key for it: results always have totals and percentiles': 'group_reporting percentile_list lat latpercent',
  'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, or --env-file: keys never go into a plan':
    'access_key secret_key accesskey secretkey s3key s3secret',
  'AWS_REGION in the environment, or --env-file': 'region s3region',
  'an --endpoint that starts with https://': 'tls ssl',
  'a stage with type: fio': 'ioengine',
  '"paceline replay LOG", or a stage with type: replay: neither needs the replay settings of sai3-bench':
    'lag_threshold recovery_threshold max_flaps_per_minute drain_timeout max_pending',
  '"barrier: majority", or all_or_nothing or best_effort': 'barrier_policy barrier_type barriers quorum',
}

/** The same for the values of some keys. */
const valueAdvice: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  op: {
    '"op: read" with "pattern: random"': 'randread',
    '"op: write" with "pattern: random"': 'randwrite',
    '"op: read" with "pattern: sequential"': 'seqread',
    '"op: write" with "pattern: sequential"': 'seqwrite',
    'one entry for each operation, each with its "weight"': 'randrw rw readwrite mixed',
    '"op: stat"': 'head',
    '"op: get"': 'download',
    '"op: put"': 'create upload',
    '"op: put" with "part_size"': 'multipart',
    '"op: delete"': 'unlink remove rm del',
    'a stage with type: fio': 'trim randtrim',
  },
  type: {
    '"create_bucket: true" at the top of the plan': 'init',
    '"type: cleanup"': 'dispose',
    '"type: execute" with a "workload"': 'main read write get put mixed',
    [STAGE_FOR_TRACES]: 'engine_replay',
  },
  op_timeout_secs: { 'a longer time, or remove the key to limit only the time without progress': '0' },
}

function adviceIn(table: Readonly<Record<string, string>>, word: string): string | undefined {
  const plain = word.toLowerCase().replace(/^-+/, '').replace(/[.-]/g, '_')
  const [ours] = Object.entries(table).find(([, words]) => words.split(' ').includes(plain)) ?? []
  return ours && `use ${ours}`
}

/** Returns advice for a key that another benchmark has, such as `use "duration"` for runtime. Undefined for any other key. */
export function hintForWord(key: string): string | undefined {
  return adviceIn(advice, key)
}

/** Returns advice on what to write instead of a value that the schema has refused at `path`. Undefined if the intent isn't clear. */
export function hintForValue(path: Path, value: unknown): string | undefined {
  const key = String(path.at(-1))
  const text = typeof value === 'string' ? value : ''
  if (Object.hasOwn(valueAdvice, key)) return adviceIn(valueAdvice[key] ?? {}, text)
  if (path.includes('steps')) return undefined

  if (Array.isArray(value) && ['concurrency', 'jobs', 'io_rate', 'size', 'block_size'].includes(key)) {
    return `to measure each value in turn, use "steps: { ${key}: [...] }" beside the workload`
  }
  if (key === 'weight' && text.endsWith('%')) return 'leave out the %: weights are relative to each other'
  if (key === 'io_rate' && /^\d+ ?(\/s|ops\/s|iops)$/i.test(text)) return 'for operations, write only the number'
  if (key === 'workload' && !Array.isArray(value)) return 'write it as [{ op: get, path: "data/*" }]'

  const [, min, max] = /^(\d[\w.]{0,20}?) ?(?:-|\.\.) ?(\d[\w.]{0,20})$/.exec(text) ?? []
  if (min === undefined || typeof path.at(-2) !== 'number') return undefined
  if (key === 'block_size') return hintForWord('bsrange')

  const isOfObjects = path.includes('workload') || path.includes('ensure_objects')
  return isOfObjects && (key === 'size' || key === 'object_size') ? `use { min: ${min}, max: ${max} }` : undefined
}

/** Returns advice that names the types of stages in which a misplaced key belongs. Undefined if no kind of stage has this key. */
export function hintForStageKey(key: string): string | undefined {
  const types = stageTypes.filter((type) => Object.hasOwn(kinds[type].keys, key))
  return types.length === 0 ? undefined : `it belongs in a stage of type ${types.join(' or ')}`
}
