/** Declares a command, and the rules about which of its flags go together. Pure. */

import { z } from 'zod'
import { describeFlag } from './flags.ts'

/** Refuses a command line that has one of the flags in `given`, and one in `with`, but none in `without`. A missing list doesn't count. */
export interface Rule<K extends string = string> {
  readonly given?: readonly K[]
  readonly with?: readonly K[]
  readonly without?: readonly K[]
  readonly error: string
}

/** Declares a command. Returns its row for the table of commands: its operands, flags and rules, and the schema that parses its options. */
export function command<const N extends string, S extends Readonly<Record<string, z.ZodType>>>(spec: {
  readonly name: N
  readonly summary: string
  /** By name, in camel case. The operands are those without help. */
  readonly options: S
  readonly rules?: readonly Rule<NoInfer<keyof S & string>>[]
  /** The rules that are checked last: after `rules`, and after `needs` and `excludes` of the rows. */
  readonly lastRules?: readonly Rule<NoInfer<keyof S & string>>[]
  /** Paragraphs before the examples. */
  readonly intro?: readonly string[]
  /** Paragraphs after the flags. */
  readonly notes: readonly string[]
}) {
  const { name, summary, intro = [], notes } = spec
  // A process needs the rows of one command, and describing all would delay each start.
  let rows: readonly Row[] | undefined
  const all = (): readonly Row[] => {
    rows ??= Object.entries(spec.options).map(describeFlag)
    return rows
  }
  return {
    name,
    summary,
    intro,
    notes,
    get rules(): readonly Rule[] {
      return [...(spec.rules ?? []), ...all().flatMap((row) => rulesOfRow(row, all())), ...(spec.lastRules ?? [])]
    },
    get operand() {
      return all().find(({ help }) => help === '') ?? null
    },
    get operands() {
      return all().filter(({ help }) => help === '')
    },
    get flags() {
      return all().filter(({ help }) => help !== '')
    },
    schema: z.object(spec.options).transform((options) => ({ name, options })),
  }
}

type Row = ReturnType<typeof describeFlag>

/** Turns a row's `needs` and `excludes` into rules. Throws if they name a flag that the command lacks. */
function rulesOfRow({ key, name, needs, excludes = [] }: Row, all: readonly Row[]): Rule[] {
  const rowOf = (wanted: string): Row => {
    const found = all.find((row) => row.key === wanted)
    if (found === undefined) throw new Error(`The row of --${name} names "${wanted}", but its command has no such flag`)
    return found
  }

  const rules: Rule[] = []
  if (needs !== undefined) {
    const needed = rowOf(needs)
    const placeholder = needed.value === null ? '' : ` ${needed.value}`
    rules.push({ given: [key], without: [needs], error: `--${name} needs --${needed.name}${placeholder}` })
  }
  for (const { flag: other, advice } of excludes) {
    const refusal = `--${name}: cannot be combined with --${rowOf(other).name}`
    rules.push({ given: [key], with: [other], error: advice === undefined ? refusal : `${refusal}. ${advice}` })
  }
  return rules
}
