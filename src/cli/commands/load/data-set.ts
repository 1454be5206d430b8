/** `--data`: where the objects of a line are in its data set, and how that set is deleted. Pure. */

import { NO_FAULTS } from '../../../shared/deeds.ts'
import { parseCount, shortSizeText } from '../../../shared/quantities.ts'
import { sha256 } from '../../../shared/sha256.ts'
import { KEPT_START, PER_AGENT_END } from '../../../work/objects/data-sets.ts'
import type { DataSpec } from '../../../work/types.ts'
import { load } from '../../arguments/load-command.ts'
import { REQUEST_KEYS } from '../../arguments/set-keys.ts'
import { concurrenciesOf, type LoadLine, plainSetting, sizeSet, USUAL_DEPTH, valueSet, withoutFlags } from './line.ts'

/**
 * Returns the fill, deduplication and compression that the line's `--set` asks for. A wrong value counts as the default, because the check
 * of the plan refuses it.
 */
export function contentsOf(line: LoadLine): DataSpec {
  const factorOf = (key: string): number => parseCount(valueSet(line, key) ?? '1') ?? 1
  return {
    fill: /zero/i.test(valueSet(line, 'fill') ?? '') ? 'zero' : 'random',
    dedupFactor: factorOf('dedup_factor'),
    compressFactor: factorOf('compress_factor'),
  }
}

/**
 * Returns the name of the subfolder of the `--data` set that holds the line's objects, such as `kept-1GiB-compress2/`. The name has all
 * that decides the bytes of an object, so no line meets other contents than it expects.
 */
export function keptFolderOf(line: LoadLine): string {
  const { fill, dedupFactor, compressFactor } = contentsOf(line)
  const factors = [
    ...(dedupFactor > 1 ? [`dedup${dedupFactor}`] : []),
    ...(compressFactor > 1 ? [`compress${compressFactor}`] : []),
  ]
  const words = [sizeWord(line), ...(fill === 'zero' ? [fill] : factors)]
  return `${KEPT_START}${words.join('-')}${line.notShared ? PER_AGENT_END : ''}/`
}

function sizeWord(line: LoadLine): string {
  const size = sizeSet(line) ?? { kind: 'fixed', bytes: line.size?.[0] ?? 0 }
  if (size.kind === 'fixed') return shortSizeText(size.bytes)

  return `${size.kind}-${sha256(JSON.stringify(size)).slice(0, 8)}`
}

/** The flags that only say what is measured. */
export const LOAD_FLAGS = load.flags.filter(({ decides }) => decides === 'measurement')

/**
 * Returns the `paceline load --delete-data` line that deletes this line's `--data` set. It keeps the targets, the hosts and the settings
 * for requests, and drops the phases and the flags of the load.
 */
export function lineToDeleteData(line: LoadLine): LoadLine {
  const highest = Math.max(...(concurrenciesOf(line) ?? []))
  const needed = REQUEST_KEYS.filter((key) => key !== 'create_bucket')

  return {
    ...line,
    ...withoutFlags(LOAD_FLAGS),
    phases: [],
    deleteData: true,
    ...NO_FAULTS,
    backAfter: null,
    concurrency: highest > USUAL_DEPTH ? [highest] : null,
    label: null,
    servers: null,
    json: false,
    set: line.set.filter((word) => needed.includes(plainSetting(word).split(/[.=]/)[0] ?? '')),
  }
}
