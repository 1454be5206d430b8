/** Leads from the words of fio, warp and elbencho to the keys of a plan. */

import { kinds, stageTypes } from '../../kinds/mod.ts'

/** What to write, and the words that other tools have for it. */
const advice: Readonly<Record<string, string>> = {
  '"io_rate", in operations per second and agent': 'rate rate_iops iops rps rps_limit',
  '"io_rate" in bytes per second and agent, such as 200MiB/s': 'limitread limitwrite bandwidth bwlimit',
  '"concurrency", the operations in progress on each agent':
    'iodepth numjobs concurrent workers jobs lanes queue_depth qd',
  '"duration"': 'runtime time_based timelimit time',
  '"warmup_period"': 'ramp_time warmup warm_up',
  '"block_size" in a workload entry with op: read or write': 'bs blocksize block',
  '"op" in a workload entry': 'rw readwrite operation read write',
  '"weight" in each workload entry':
    'rwmixread rwmixwrite rwmixpct get_distrib put_distrib stat_distrib delete_distrib',
  '"pattern" in a workload entry': 'rand random',
  '"size" in prepare.ensure_objects, or in a put': 'filesize obj_size objsize',
  '"count" in prepare.ensure_objects': 'nrfiles files objects',
  '"directory_structure" in prepare': 'dirs',
  '"target"': 'directory filename bucket dir',
  'a target that starts with direct://': 'direct buffered',
  '"sync" in a workload entry': 'fsync fdatasync end_fsync',
  '"cache: drop"': 'invalidate dropcache',
  '"repeat"': 'loops iterations runs',
  '"until_steady"': 'steadystate ss autoterm',
  '"expected_tasks", the most operations of each agent': 'number_ios',
  '"epochs: 1" to use all data once': 'io_size norandommap',
  '"part_size"': 'partsize multipart',
  '"cleanup: true" in prepare': 'unlink delfiles deldirs',
  '--no-cleanup': 'noclear keep_data',
  '"agents" in distributed, or --hosts': 'hosts client clients warp_client',
  '--endpoint, or "multi_endpoint"': 'host endpoint s3endpoints',
  '"paceline run --insecure" or "paceline node --insecure-tls"; a plan cannot turn off the check of certificates':
    'insecure no_verify_ssl',
  'a stage with type: fio': 'ioengine',
}

const byWord: ReadonlyMap<string, string> = new Map(
  Object.entries(advice).flatMap(([ours, words]) => words.split(' ').map((word) => [word, ours])),
)

/** Undefined if no other tool has this key. */
export function hintForWord(key: string): string | undefined {
  const ours = byWord.get(key.toLowerCase().replace(/^-+/, '').replace(/[.-]/g, '_'))
  return ours && `use ${ours}`
}

/** Undefined if no kind of stage has this key. */
export function hintForStageKey(key: string): string | undefined {
  const types = stageTypes.filter((type) => Object.hasOwn(kinds[type].keys, key))
  return types.length === 0 ? undefined : `it belongs in a stage of type ${types.join(' or ')}`
}
