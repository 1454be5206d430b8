/** What the user of `paceline profile` can change after a run. That user has flags, but no plan to edit. */

import path from 'node:path'
import { formatBytes, withoutZeros } from '../../../shared/format.ts'
import { isFull } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { sizeText } from '../../../shared/quantities.ts'
import type { Options } from '../../arguments/command-table.ts'
import { flagWords } from '../../arguments/parse-arguments.ts'
import { commandLine, placeFlags } from '../../session/command-lines.ts'
import type { Outcome } from '../../session/outcome.ts'

const MIB = 2 ** 20
/** The smallest `--size`. */
export const BYTES_MIN = 4 * MIB

/** The large files get at least three quarters of the space, so less than this share means that something else has ended their stage. */
const USED_SHARE_MIN = 0.7

/**
 * Returns a note if the profile has measured with much less data than it has announced, because a cache may hold that much. `bytes`: the
 * most that each agent was to store.
 */
export function noteOnData({ summary }: Pick<Outcome, 'summary'>, bytes: number): string[] {
  const agents =
    summary?.stages.find(({ name }) => name === 'create-large' || name === 'sequential-write')?.agents ?? []
  if (agents.length === 0 || agents.some(({ status }) => status !== 'ok')) return []

  const used = sum(agents.flatMap(({ ops }) => ops).map((one) => one.bytes)) / agents.length
  if (used >= USED_SHARE_MIN * bytes) return []

  const amounts = `${withoutZeros(formatBytes(used))} of the ${withoutZeros(formatBytes(bytes))}`
  const who = agents.length === 1 ? 'The profile' : 'On average, each agent'
  return [`${who} wrote and read only ${amounts} allowed. If a cache can hold that much, use a longer --time`]
}

/**
 * Returns advice to use a larger `--size` if a measured stage has ended early because its space was full. The result rows say which stage.
 * `isChosen`: the user has named the stages with `--only`.
 */
export function noteOnEarlyEnds({ summary }: Outcome, isChosen: boolean): string[] {
  const measured = summary?.stages.filter(({ name }) => !name.startsWith('create-')) ?? []
  if (!measured.some(({ causes }) => causes.some(({ code }) => code === 'WORK_ENDS_LOAD'))) return []

  return [`A stage ends early when its space is full. For more, ${isChosen ? 'raise' : 'use --only and'} --size`]
}

/**
 * Returns lines that say how to repeat a profile that couldn't delete its objects, or that filled the storage; otherwise none. `bytes`: the
 * most that each agent was to store.
 */
export function adviceOnProfile({ summary, results }: Outcome, command: Options<'run'>, bytes: number): string[] {
  const agents = summary?.stages.flatMap((stage) => stage.agents) ?? []
  if (results !== null && agents.some(({ code }) => code === 'NOT_DELETABLE')) {
    const flags = flagWords({ noCleanup: true, ...placeFlags(command), agents: command.agents?.toString() ?? null })
    const words = ['paceline', 'run', path.join(results.dir, 'plan.yaml'), ...flags]
    const hasPeak = summary?.outline.stages.some(({ name }) => name === 'peak-write')
    return [
      ...(hasPeak ? ['A bucket with versions would also keep all that peak-write puts, which can exceed --size.'] : []),
      'To measure anyway, and leave all data of the profile in the bucket:',
      commandLine(words),
    ]
  }
  const isRefused = summary?.stages.some(({ failures }) => failures.some((one) => one.isFull))
  if (summary === null || !(isRefused || agents.some(({ cause }) => isFull(cause)))) return []
  const stored = sum(agents.flatMap(({ ops }) => ops).map((one) => (one.op === 'put' ? one.bytes : 0)))
  // Half of what did fit, because overwrites need room on file systems that copy on write.
  const fitting = MIB * Math.floor(Math.min(bytes, stored / summary.agents.length) / 2 / MIB)
  const size = sizeText(Math.max(BYTES_MIN, fitting))
  return bytes > BYTES_MIN ? [`The profile can measure with less data: repeat it with --size ${size}`] : []
}
