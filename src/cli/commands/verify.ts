/** `paceline verify`: repeats the audits of a result folder. It only reads, and needs no peers. */

import path from 'node:path'
import { type IntegrityWork, IoError, type Ledger, ledgerTopic, uriFault, verifyLedgers } from '../../io/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { setEnvironment } from '../arguments/env-file.ts'
import { asFolder } from '../language/storage.ts'
import { describeAudit, describeFinding, type IntegritySummary, integritySummaryOf, VERDICTS } from '../model/mod.ts'
import { type Plan, parsePlan } from '../plan/mod.ts'
import { readText } from '../results/folder/reader.ts'
import { readDecisions, readHeard } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { paint, wantsColor } from '../shared/paint.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'

interface Verified {
  readonly name: string
  readonly folder: string
  readonly integrity: IntegritySummary
  readonly notes: readonly string[]
}

export async function verifyResults(command: Options<'verify'>): Promise<number> {
  const { dir, target } = command
  const fault = target === null ? null : uriFault(uriOf(target))
  if (fault !== null) throw new PacelineError('USAGE', `--target: ${fault}`, { exitCode: 2 })
  if (command.envFile !== null) await setEnvironment(command.envFile)
  const plan = parsePlan(await readText(path.join(dir, 'plan.yaml'), null), path.join(dir, 'plan.yaml'))
  const runs = [...Map.groupBy((await readHeard(dir)).statesOf(ledgerTopic), ({ sequence }) => sequence)].sort(
    ([a], [b]) => a - b,
  )
  if (runs.length === 0) {
    throw new PacelineError(
      'NOTHING_TO_VERIFY',
      `${dir} knows of no acknowledged writes: only integrity stages record them`,
    )
  }
  const decisions = await readDecisions(dir)
  const begun = 1 + Math.max(0, ...decisions.flatMap(({ kind, sequence }) => (kind === 'abort' ? [] : sequence)))
  const isOver = decisions.some(({ kind }) => kind === 'abort')
  const stages: Verified[] = []
  for (const [sequence, [first, ...others]] of runs) {
    const cleanup = plan.stages.find(({ position, cleans }) => cleans && position > sequence)?.position ?? Number.NaN
    // Objects that a cleanup has deleted would look lost.
    if (first === undefined || (target === null && cleanup <= begun)) continue
    const writers = decisions.find((line) => line.sequence === sequence - 1)?.members ?? []
    const mayBeCleaned = target === null && cleanup > begun && !isOver
    stages.push(await verifyRun([first, ...others], { plan, command, writers, mayBeCleaned }))
  }
  if (stages.length === 0) {
    const advice = 'leave the cleanup out of the plan, or name a copy with --target'
    throw new PacelineError('NOTHING_TO_VERIFY', `The cleanup of this run has deleted its objects: ${advice}`)
  }
  const has = (key: 'lost' | 'corrupt' | 'unchecked'): boolean => stages.some(({ integrity }) => integrity[key] > 0)
  const verdict = has('lost') || has('corrupt') ? 'data_lost' : has('unchecked') ? 'failed' : 'passed'
  const { exit, mark } = VERDICTS[verdict]
  if (command.json) printJson({ verdict, exit, stages })
  else {
    const words = { data_lost: 'data was lost', failed: 'not everything could be checked', passed: 'verified' }[verdict]
    const last = paint(
      exit === 0 ? 'green' : 'red',
      `${mark} ${words}`,
      wantsColor(process.stdout.isTTY === true, process.env),
    )
    process.stdout.write(`${[...stages.flatMap(linesOf).map(printable), last].join('\n')}\n`)
  }
  return exit
}

function uriOf(target: string): string {
  return asFolder(target.includes('://') ? target : `file://${path.resolve(target)}`)
}

interface Surroundings {
  readonly plan: Plan
  readonly command: Options<'verify'>
  /** The agents that began the stage. */
  readonly writers: readonly string[]
  /** This folder doesn't know whether the cleanup began. */
  readonly mayBeCleaned: boolean
}

async function verifyRun(ledgers: readonly [Ledger, ...Ledger[]], around: Surroundings): Promise<Verified> {
  const { plan, command, writers, mayBeCleaned } = around
  const [{ sequence, writer, base }] = ledgers.toSorted((a, b) => a.writer.localeCompare(b.writer)) as [Ledger]
  const stage = plan.stages[sequence - 1]
  const work = stage?.workFor(writer)
  if (stage === undefined || work === undefined || !('settleMs' in work)) {
    throw new PacelineError('RESULTS_DAMAGED', `plan.yaml in ${command.dir} is not the plan of this run`)
  }
  const { settleMs, opTimeoutMs, store }: IntegrityWork = work
  const { folder, isCached, ...found } = await verifyLedgers(ledgers, {
    ...{ settleMs, opTimeoutMs, ...(store === undefined ? {} : { store }) },
    base: command.target === null ? base : uriOf(command.target),
    mayBeCleaned,
    endpoint: command.endpoint,
    patienceMs: command.wait,
    signal: new AbortController().signal,
  }).catch((error) => {
    throw error instanceof IoError ? new PacelineError(error.code, error.message, { cause: error }) : error
  })
  const unheard = writers
    .filter((name) => !ledgers.some((one) => one.writer === name))
    .map((name) => ({ writer: name, until: 0 }))
  const integrity = integritySummaryOf({ ...found, unfinished: [...found.unfinished, ...unheard] })
  const notes = [
    ...integrity.unfinished.map(({ writer, until }) =>
      until === null
        ? `Nothing was heard of ${writer}, so its writes were not checked`
        : `${writer} did not finish: its writes up to ${until} were checked`,
    ),
    ...(integrity.unchecked === 0 ? [] : [`Objects could not be read: ${integrity.reason}`]),
    ...(isCached ? ['This file system has no direct I/O, so reads may have come from the page cache'] : []),
  ]
  return { name: stage.name, folder, integrity, notes }
}

function linesOf({ name, folder, integrity, notes }: Verified): string[] {
  const findings = integrity.examples.map((example) => `${example.kind}: ${describeFinding(example)}`)
  return [
    `${name}: ${describeAudit(integrity)}.`,
    ...[`in ${folder}`, ...notes, ...findings].map((line) => `  ${line}`),
  ]
}
