/** The plan of `paceline diagnose`. Pure. */

import { stringify } from 'yaml'
import { LOADS, type LoadName, type Pass, stageOfPass } from '../../criteria/mod.ts'
import { durationText, sizeText } from '../../shared/quantities.ts'
import { isRemote } from '../../shared/uri.ts'

export interface DiagnosisSettings {
  /** The new folder, through each endpoint. */
  readonly uris: readonly string[]
  /** Of one measurement. */
  readonly timeMs: number
  /** Of a large read or write. */
  readonly bytes: number
  readonly concurrency: number
}

/** The stage that fails if the targets are different storages. */
export const ONE_STORAGE = 'one-storage'
/** Each endpoint stores at least its share of this many large objects, which all hosts read, or files, which each host has for itself. */
export const LARGE = { objects: 64, files: 16, blocksPerFile: 4 }
/** Objects can't be written in place, so each host puts at most this much in one measurement. */
export const PUT_BYTES_MAX = 2 ** 30
const SMALL = '4KiB'

/**
 * Returns the YAML of the plan that `paceline diagnose` runs. It measures three loads with all hosts together, through each endpoint, and
 * on single hosts.
 */
export function planOfDiagnosis({ uris, timeMs, bytes, concurrency }: DiagnosisSettings): string {
  const isObjects = uris.some(isRemote)
  const [size, hasEndpoints] = [sizeText(bytes), uris.length > 1]
  const count = uris.length * Math.ceil((isObjects ? LARGE.objects : LARGE.files) / uris.length)
  const on = (op: object) => ({ type: 'execute', workload: [op] })
  const puts = { type: 'hybrid', duration: durationText(timeMs), expected_tasks: Math.ceil(PUT_BYTES_MAX / bytes) }
  const loads: Record<LoadName, object> = isObjects
    ? {
        'large-reads': on({ op: 'get', path: 'large/*' }),
        'large-writes': { ...on({ op: 'put', path: 'new/', size }), ...puts },
        'small-reads': on({ op: 'get', path: 'small/*' }),
      }
    : {
        'large-reads': on({ op: 'read', path: 'large/*', block_size: size }),
        'large-writes': on({ op: 'write', path: 'large/*', block_size: size }),
        'small-reads': on({ op: 'read', path: 'large/*', block_size: SMALL }),
      }
  const passes: [Pass, object][] = [
    ['together', {}],
    ...(hasEndpoints ? [['through', { steps: { endpoint: 'each' } }] as [Pass, object]] : []),
    ['alone', { steps: { agent: 'sample' } }],
    ['again', { steps: { agent: 'suspects' } }],
    ['together-again', {}],
  ]
  const strict = { barrier: { type: 'all_or_nothing' } }
  const set = (base_uri: string, size: string) => ({ ensure_objects: [{ base_uri, count, size }] })
  const check = { ...on({ op: 'get', path: 'small/*' }), epochs: 1, steps: { endpoint: 'each' }, ...strict }
  const plan = {
    name: 'diagnose',
    made_by: 'diagnose',
    target: uris[0],
    ...(hasEndpoints ? { multi_endpoint: { endpoints: uris } } : {}),
    duration: durationText(timeMs),
    concurrency,
    barrier: { type: 'majority' },
    // Hosts that write to the same files would wait for each other's locks.
    ...(isObjects ? {} : { distributed: { shared_filesystem: false } }),
    stages: [
      { type: 'validation', ...strict },
      { name: 'prepare-small', type: 'prepare', ...set('small/', SMALL), ...strict },
      ...(hasEndpoints ? [{ name: ONE_STORAGE, ...check }] : []),
      {
        name: 'prepare-large',
        type: 'prepare',
        ...set('large/', sizeText(bytes * (isObjects ? 1 : LARGE.blocksPerFile))),
      },
      ...LOADS.flatMap((load) =>
        passes.map(([pass, keys]) => ({ name: stageOfPass(load, pass), optional: true, ...loads[load], ...keys })),
      ),
      {
        type: 'cleanup',
        optional: true,
        remove_folders: true,
        barrier: { type: 'best_effort', wait_for_silent: true },
      },
    ],
  }
  const head = '# Made by "paceline diagnose". You can edit this plan, and start it with "paceline run".\n'
  return head + stringify(plan, { lineWidth: 0, aliasDuplicateObjects: false })
}
