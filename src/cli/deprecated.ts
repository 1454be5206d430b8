/** Released names and forms of `paceline/cli` that Paceline itself no longer uses. */

import type { StartDecision } from '../barrier/mod.ts'
import type { Outline } from '../criteria/mod.ts'
import { comparedKeysOf } from '../plan/compared/keys.ts'
import * as plan from '../plan/mod.ts'
import * as report from '../report/mod.ts'
import { outlineIn } from '../results/folder/plan-outline.ts'
import * as results from '../results/mod.ts'
import type { Ledger } from '../work/kinds/integrity/data.ts'
import { ledgerTopic } from '../work/kinds/integrity/topic.ts'

export * from '../report/deprecated.ts'

/** @deprecated Use `PerfRow`. */
export type PerfPoint = Pick<
  results.PerfRow,
  'agent' | 'at' | 'second' | 'stage' | 'errors' | 'ops' | 'bytes' | 'p50Us' | 'p99Us'
>

/** @deprecated Use `ResultFolder`. */
export type ReportFolder = results.ResultFolder

/** Flags that leave stages out of a plan. */
export interface Skipped extends Partial<plan.Skipped> {
  readonly prepareOnly: boolean
  /** @deprecated Use `skipPrepare`. */
  readonly prepare?: boolean
  /** @deprecated Use `noCleanup`. */
  readonly cleanup?: boolean
  /** @deprecated Use `cleanupRun`. */
  readonly cleanupOnly?: boolean
}

/**
 * Returns the types of the stages that these flags leave out of a plan.
 *
 * @deprecated Write `skip` in the plan.
 */
export function skippedTypes(flags: Skipped): ReturnType<typeof plan.skippedTypes> {
  return plan.skippedTypes({
    prepareOnly: flags.prepareOnly,
    skipPrepare: flags.skipPrepare ?? flags.prepare ?? false,
    noCleanup: flags.noCleanup ?? flags.cleanup ?? false,
    cleanupRun: flags.cleanupRun ?? (flags.cleanupOnly === true ? '' : null),
  })
}

/**
 * Returns the YAML of a plan that replays the operations in the file `log`.
 * The last argument is the number of lanes (null: the default), or whether a cleanup stage follows.
 *
 * @deprecated Write a plan with a `replay` stage.
 */
export function planOfLog(
  log: string,
  settings: Readonly<Record<string, string | number | null>>,
  lanesOrCleans: number | boolean | null = false,
): string {
  if (typeof lanesOrCleans === 'number') return plan.planOfLog(log, { ...settings, concurrency: lanesOrCleans })
  return plan.planOfLog(log, settings, lanesOrCleans === true)
}

/** The released calls take no outline, so it is made from the plan. */
export type ResultsInit = Omit<results.ResultsInit, 'outline'> & { readonly outline?: Outline | undefined }

const outlineOf = ({ spec, members }: StartDecision): Outline => outlineIn(spec.yaml, members)
const outlined = (init: ResultsInit) => ({ ...init, outline: init.outline ?? outlineOf(init.start) })

interface FailoverFolder extends results.OpenFolder {
  /** @deprecated Use `addPost`. */
  addLedger(ledger: Ledger): void
  /** @deprecated Use `saveHeard`. */
  saveFailover(): Promise<void>
}

function withReleasedMembers(folder: results.OpenFolder): FailoverFolder {
  return Object.assign(folder, {
    addLedger: (ledger: Ledger) => folder.addPost({ topic: ledgerTopic.name, message: ledger }),
    saveFailover: () => folder.saveHeard(),
  })
}

/** Creates the result folder of a plan that has started, and returns it open for writing. Throws ResultsError. */
export const openResults = (init: ResultsInit): Promise<FailoverFolder> =>
  results.openResults(outlined(init)).then(withReleasedMembers)

/** Restores a result folder to its state after the decisions `kept`, and returns it open for writing. */
export const rewindResults = (
  dir: string,
  init: ResultsInit,
  kept: Parameters<typeof results.rewindResults>[2],
): Promise<FailoverFolder> => results.rewindResults(dir, outlined(init), kept).then(withReleasedMembers)

/** Collects the decisions and reports of one plan. Without an `outline`, it makes one from the plan. */
export class PlanRecord extends results.PlanRecord {
  #planned: readonly plan.PlanStage[] | null = null

  constructor(start: StartDecision, outline: Outline = outlineOf(start)) {
    super(start, outline)
  }

  /**
   * The stages as the plan describes them; none if this version can't parse it.
   *
   * @deprecated Use `outline`.
   */
  get planned(): readonly plan.PlanStage[] {
    this.#planned ??= plan.readablePlan(this.start.spec.yaml)?.stages ?? []
    return this.#planned
  }
}

/** Keeps a plan's results in memory, and summarizes them. Without an `outline`, it makes one from the plan. */
export class ResultsSoFar extends results.ResultsSoFar {
  constructor(runId: string, start: StartDecision, outline: Outline = outlineOf(start)) {
    super(runId, start, outline)
  }
}

/** Compares the measurements of two runs, from their summaries. `plans`: YAML of the first and of the last plan. */
export function compareRuns(
  base: results.RunSummary,
  other: results.RunSummary,
  { plans, ...more }: report.ComparedMore & { readonly plans?: readonly [base: string, other: string] } = {},
): report.Comparison {
  const keys =
    plans &&
    comparedKeysOf([
      { yaml: plan.planAsItRan(plans[0], base.format), agents: base.agents },
      { yaml: plan.planAsItRan(plans[1], other.format), agents: other.agents },
    ])
  return report.compareRuns(base, other, more, keys)
}

/**
 * Returns a self-contained HTML page for a report or a comparison.
 *
 * @deprecated Use `reportPage` or `writeComparison`.
 */
export function renderPage(options: report.PageOptions): string {
  const isComparison = options.main === 'compare' && options.data !== null
  return report.renderPage(
    isComparison ? { ...options, data: report.shownComparison(options.data as report.Comparison) } : options,
  )
}
