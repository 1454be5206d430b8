/** Gives equal values of several plans one spelling: that of the first plan that has the value. Pure. */

import { z } from 'zod'
import type { ByteRate } from '../../shared/quantities.ts'
import { msIn as fioMs, numberIn as fioNumber } from '../../work/kinds/fio/values.ts'
import { bytesPerSecondOf } from '../../work/rates.ts'
import { planSchema } from '../keys/schema.ts'
import { valueAt } from '../language/plain-values.ts'
import { anyRate, size } from '../language/schema-values.ts'
import { isRecord, type Path, schemaAt, takesQuantity } from '../language/schema-walk.ts'
import { asFolder } from '../language/storage.ts'
import { keysIn, type WrittenKey, wholePlan } from './written-keys.ts'

type Pair = readonly [key: string, value: string]

const FIO_SIZE = /^(bs|ba|blockalign|\w*size|io_limit|offset|offset_increment|rate|rate_min)$/
const FIO_TIME = /^(runtime|ramp_time|startdelay)$/

/** The last slash of these is optional. */
const FOLDERS = ['target', 'target_override', 'endpoints', 'base_uri']

/** The schema takes any text as the value of a step. Variables and names stay texts. */
const STEP_VALUES: Readonly<Record<string, z.ZodType>> = { size: size(), block_size: size(), io_rate: anyRate(1) }

/** Remembers how the first plan spelled each value, so that an equal value in a later plan gets the same text: 60s and 1m don't differ. */
export class Spellings {
  /** By the key and its meaning. */
  readonly #first = new Map<string, Pair[]>()
  /** By the key and its spelling. Finding the schema of a key is slow, and a thousand runs have few spellings. */
  readonly #known = new Map<string, Pair[]>()

  /** Returns the keys and values of a plan, each in the spelling that was seen first. `plan`: its values before they are checked. */
  pairsOf(plan: unknown): Pair[] {
    const pairsIn = (written: WrittenKey): Pair[] => {
      const { key, path, value } = written
      if (typeof value === 'string' && key.endsWith('.job')) return this.#optionsOfJob(value, key)

      const id = JSON.stringify([key, value])
      const known = this.#known.get(id)
      if (known !== undefined) return known

      const own = typeof value === 'string' ? [[key, value] as const] : keysIn(written).flatMap(pairsIn)
      const pairs = this.#spelled(key, meaningAt(plan, path), own)
      this.#known.set(id, pairs)
      return pairs
    }
    return keysIn(wholePlan(plan)).flatMap(pairsIn)
  }

  /** Each option of a fio job is a setting, so that a group can be called "bs=4k". */
  #optionsOfJob(job: string, key: string): Pair[] {
    const pairs: Pair[] = []
    const sections: string[] = []
    // It changes what "4k" means.
    const hasBase = job.includes('kb_base')

    for (const line of job.split('\n').map((one) => one.trim())) {
      const [, name, value = '1'] = /^(\w+)\s*(?:=\s*(.*))?/.exec(line) ?? []
      if (line.startsWith('[')) sections.push(sections.includes(line) ? `[${sections.length}]` : line)
      if (name === undefined) continue

      const option = `${key}${sections.at(-1) ?? ''}.${name}`
      const meaning = FIO_TIME.test(name) ? fioMs(value) : FIO_SIZE.test(name) && !hasBase ? fioNumber(value) : null
      pairs.push(...this.#spelled(option, meaning ?? undefined, [[option, value]]))
    }
    return pairs
  }

  #spelled(key: string, meaning: unknown, own: Pair[]): Pair[] {
    if (meaning === undefined) return own

    const id = JSON.stringify([key, meaning], (_, part) => (isByteRate(part) ? `${bytesPerSecondOf(part)} B/s` : part))
    return this.#first.getOrInsert(id, own)
  }
}

/** What a text means, or a quantity in a longer form, such as `io_rate: { iops: 500 }`. Undefined for anything else, and if it isn't valid. */
function meaningAt(plan: unknown, path: Path): unknown {
  const ofStep = path.at(-3) === 'steps' ? STEP_VALUES[String(path.at(-2))] : undefined
  if (ofStep !== undefined) return ofStep.safeParse(valueAt(plan, path)).data

  const entry = schemaAt(planSchema, plan, path)
  if (entry === undefined || !(typeof entry.value === 'string' || takesQuantity(entry.schema))) return undefined

  const meaning = z.safeParse(entry.schema, entry.value).data
  const isFolder = FOLDERS.includes(String(path.findLast((part) => typeof part === 'string')))
  return isFolder && typeof meaning === 'string' ? asFolder(meaning) : meaning
}

function isByteRate(value: unknown): value is ByteRate {
  return isRecord(value) && 'unitBytes' in value
}
