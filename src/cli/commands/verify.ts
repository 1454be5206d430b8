/** `paceline verify`: checks again that the storage has what a run wrote. It only reads, and needs no peers. */

import path from 'node:path'
import { checksFrom, type Damage, VERDICTS, verdictOf } from '../../criteria/mod.ts'
import { asFolder } from '../../plan/language/storage.ts'
import { type Plan, parsePlan } from '../../plan/mod.ts'
import { checkLines, shownChecks, textLines } from '../../report/mod.ts'
import { damageCause, damageError, inspect, readDecisions, readHeard, readWholePlan } from '../../results/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { uriFault } from '../../shared/uri.ts'
import type { Options } from '../arguments/command-table.ts'
import { joinRuns, type PastRun, verifyRun } from '../kinds/mod.ts'
import type { HostAudits } from '../launch/ssh/audit-hosts.ts'
import { setEnvironment } from '../session/env-file.ts'
import { printJson } from '../terminal/json.ts'
import { lookOf, sayVerdict } from '../terminal/say.ts'

/** Without one of these, objects would go unchecked, or those that a cleanup has deleted would look lost. */
const NEEDED = ['plan.yaml', 'failover.json', 'decisions.jsonl']

/**
 * Runs `paceline verify`: checks that the storage still has what the run of a result folder wrote, prints the findings, and returns the
 * exit code. It only reads.
 */
export async function verifyResults(command: Options<'verify'>): Promise<number> {
  if (command.onHost) {
    printJson(await (await import('../launch/ssh/audit-hosts.ts')).auditForCaller())
    return 0
  }
  const { dir, others, endpoint, insecure, proxy, vmIdentity } = command
  const target = command.target === null ? null : uriOf(command.target)
  const fault = target === null ? null : uriFault(target)
  if (fault !== null) throw usageError(`--target: ${fault}`)
  const first = await readFolder(dir)
  const folders = [first]
  for (const other of others) folders.push(await readFolder(other))
  const run = joinRuns(folders.map((one) => one.run) as [PastRun, ...PastRun[]])
  const hosts = await hostsFor(command, first.plan, run)
  if (hosts === undefined && command.envFile !== null) await setEnvironment(command.envFile)
  const options = { target, endpoint, insecure, proxy, vmIdentity, patienceMs: command.wait, hosts }
  const verified = await verifyRun(run, options).finally(() => hosts?.close())
  const ofFolder = checksFrom(
    null,
    folders.flatMap(({ damaged }) => (damaged.length === 0 ? [] : damageCause(damaged))),
  )
  const checks = [...verified.checks, ...ofFolder]
  const verdict = verdictOf(checks)
  const words = verdict === verified.verdict ? verified.words : 'the result folder is incomplete'
  const { exit } = VERDICTS[verdict]
  if (command.json) printJson({ verdict, exit, stages: verified.stages, checks, ...(insecure ? { insecure } : {}) })
  else {
    const look = lookOf(process.stdout)
    const notes = insecure ? ['Certificates were not checked, because of --insecure'] : []
    const found = [...verified.lines, ...notes].flatMap((text) => textLines({ text }, look))
    process.stdout.write(`${[...found, '', ...checkLines(shownChecks(checks), look), ''].join('\n')}\n`)
    sayVerdict({ verdict, detail: words, exit, json: false })
  }
  return exit
}

/** Undefined without `--hosts`. */
async function hostsFor(command: Options<'verify'>, plan: Plan, run: PastRun): Promise<HostAudits | undefined> {
  if (command.hosts === null && command.hostsFile === null) return undefined
  return await (await import('../launch/ssh/audit-hosts.ts')).auditsOnHosts(command, plan, run)
}

async function readFolder(
  dir: string,
): Promise<{ readonly plan: Plan; readonly run: PastRun; readonly damaged: readonly Damage[] }> {
  const found = await inspect(dir)
  const damaged = [...found.lost, ...found.restorable]
  if (found.lost.some(({ file }) => NEEDED.includes(file))) throw damageError(dir, damaged)
  const plan = parsePlan(
    await readWholePlan(dir, found.summary?.hash ?? found.lines[0]?.hash),
    path.join(dir, 'plan.yaml'),
  )
  const { statesOf, journalOf } = await readHeard(dir)
  const decisions = found.lost.some(({ file }) => file === 'journal.jsonl') ? await readDecisions(dir) : found.lines
  return { plan, run: { dir, iterations: plan.stages, decisions, statesOf, journalOf }, damaged }
}

function uriOf(target: string): string {
  return asFolder(target.includes('://') ? target : `file://${path.resolve(target)}`)
}
