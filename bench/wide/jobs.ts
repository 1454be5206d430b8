/** The ways to measure a command of Paceline: one of its stages, all of it, or all of it without the start. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { RunSummary } from '../../src/results/mod.ts'
import { sum } from '../statistics.ts'
import type { Figure, Job } from './row.ts'
import type { Ended, Site } from './site.ts'

type Stage = RunSummary['stages'][number]

/** Returns the words after `paceline`. It may first make what the command needs, which isn't measured. */
export type Command = (site: Site) => readonly string[] | Promise<readonly string[]>

/** Timed loads leave out their first second, in which the code is compiled. */
export const WARM_SECONDS = 1
export const LOAD_SECONDS = 1.5

export function timedFlags(site: Site): string {
  return `--warmup ${site.duration(WARM_SECONDS)} --duration ${site.duration(LOAD_SECONDS)}`
}

export function timedKeys(site: Site): object {
  return { warmup_period: site.duration(WARM_SECONDS), duration: site.duration(LOAD_SECONDS) }
}

/** Returns the words that run a plan on one agent. */
export function runPlan(site: Site, plan: object, agents = 1): string[] {
  return ['run', site.write('plan.yaml', JSON.stringify(plan)), '--agents', String(agents)]
}

export interface StageChoice {
  /** Default: the last stage with operations that is of neither type. */
  readonly type?: 'prepare' | 'cleanup'
  /** Default: `operations`. */
  readonly unit?: string
  /** How many of `unit` an operation is. Default: 1. */
  readonly each?: number
}

/** A job that counts the operations of one stage, and the CPU time that all processes have used meanwhile. */
export function stageJob(name: string, command: Command, choice: StageChoice = {}): Job {
  const { type, unit = 'operations', each = 1 } = choice
  const measure = async (site: Site): Promise<Figure> => {
    const { summary, overTime } = await runForSummary(site, await command(site))
    const stage = summary.stages.findLast((one) => (type === undefined ? isLoad(one) : one.type === type))
    const agent = stage?.agents[0]
    if (stage === undefined || agent === undefined) throw new Error(`The run has no ${type ?? 'measured'} stage`)

    const { seconds } = stage
    const from = (agent.warmup?.ops ?? 0) > 0 ? agent.endedAt - 1000 * seconds : agent.startedAt
    const cpuSeconds = seconds * overTime.cpusBetween(from, from + 1000 * seconds)
    return { work: each * operationsOf(stage), seconds, cpuSeconds }
  }
  return { name, unit, form: 'checkout', measure }
}

/** How much work a whole command has done. */
export interface Amount {
  readonly unit: string
  of(site: Site, summary: RunSummary): number
}

/** A job that counts all that a run costs, including its preparation, cleanup and results, except what the shortest run costs too. */
export function runJob(name: string, command: Command, amount: Amount): Job {
  const measure = async (site: Site): Promise<Figure> => {
    const start = await site.paceline([...oneBlock(site), '--out', 'start'])
    const { summary, seconds, cpuSeconds } = await runForSummary(site, await command(site))
    return {
      work: amount.of(site, summary),
      seconds: seconds - start.seconds,
      cpuSeconds: cpuSeconds - start.cpuSeconds,
    }
  }
  return { name, unit: amount.unit, form: 'checkout', measure }
}

export interface CommandChoice extends Pick<Job, 'repeats'> {
  /** Those that aren't a failure. Default: 0. */
  readonly exitCodes?: readonly number[]
}

/** A job that counts all that a command costs, including its start. */
export function commandJob(name: string, command: Command, { repeats = 1, exitCodes }: CommandChoice = {}): Job {
  const measure = async (site: Site): Promise<Figure> => {
    const { seconds, cpuSeconds } = await site.paceline(await command(site), exitCodes)
    return { work: 1, seconds, cpuSeconds }
  }
  return { name, unit: 'commands', form: 'checkout', repeats, measure }
}

/** The operations of all measured stages. */
export const ALL_OPERATIONS: Amount = {
  unit: 'operations',
  of: (_, { stages }) => sum(stages.filter(isLoad).map(operationsOf)),
}

export function oneBlock(site: Site): string[] {
  return ['load', `file://${site.data}`, ...'read --size 4KiB --block-size 4KiB --once --concurrency 1'.split(' ')]
}

async function runForSummary(site: Site, words: readonly string[]): Promise<Ended & { summary: RunSummary }> {
  const out = path.join(site.scratch, 'results')
  const ended = await site.paceline([...words, '--out', out])
  const [run = ''] = readdirSync(out)
  const summary: RunSummary = JSON.parse(readFileSync(path.join(out, run, 'summary.json'), 'utf8'))

  const failed = summary.stages.find(({ ops }) => ops.some(({ errors }) => errors > 0))
  if (failed !== undefined) throw new Error(`Operations of the stage ${failed.name} have failed:\n${ended.stdout}`)
  return { ...ended, summary }
}

function isLoad({ type, ops }: Stage): boolean {
  return type !== 'prepare' && type !== 'cleanup' && ops.length > 0
}

function operationsOf(stage: Stage): number {
  return sum(stage.ops.map(({ count }) => count))
}
