/** Measures jobs in turns. */

import { spawnSync } from 'node:child_process'
import console from 'node:console'
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { messageOf } from '../../src/shared/io-errors.ts'
import { startMockBucket } from './bucket/server.ts'
import { install } from './forms.ts'
import { oneBlock } from './jobs.ts'
import type { Figure, Form, Job } from './row.ts'
import { Site } from './site.ts'

/** A job that has failed once has no figures. */
export type Outcome =
  | { readonly state: 'measured'; readonly figures: readonly Figure[] }
  | { readonly state: 'failed' | 'left out'; readonly reason: string }

export interface Setting {
  /** An empty folder. */
  readonly folder: string
  /** The checkout of `--against`. */
  readonly other: string | undefined
  readonly turns: number
  readonly scale: number
  readonly stop: AbortSignal
}

/** Every second pass has the opposite order, so that no job always follows the same one. */
export async function measureJobs(jobs: readonly Job[], setting: Setting): Promise<Map<Job, Outcome>> {
  const bucket = await startMockBucket()
  const sites = new Map<Form, Promise<Site>>()
  const siteOf = (form: Form = 'checkout') =>
    sites.getOrInsertComputed(form, () => openSite(form, bucket.endpoint, setting))
  const outcomes = new Map(jobs.map((job) => [job, outcomeAtFirst(job, setting)]))
  const passesOf = (job: Job): number => setting.turns * (job.repeats ?? 1)

  try {
    for (let pass = 0; jobs.some((job) => pass < passesOf(job)); pass++) {
      for (const job of pass % 2 === 0 ? jobs : jobs.toReversed()) {
        const before = outcomes.get(job)
        if (before?.state !== 'measured' || pass >= passesOf(job)) continue

        setting.stop.throwIfAborted()
        bucket.clear()
        try {
          const figure = await measureOnce(job, await siteOf(job.form))
          outcomes.set(job, { state: 'measured', figures: [...before.figures, figure] })
          console.error(
            `${job.name}: ${Math.round(figure.work)} ${job.unit} in ${figure.cpuSeconds.toFixed(2)} s of CPU time`,
          )
        } catch (error) {
          setting.stop.throwIfAborted()
          outcomes.set(job, { state: 'failed', reason: messageOf(error) })
          console.error(`${job.name}: ERROR`)
        }
      }
    }
  } finally {
    bucket.close()
  }
  return outcomes
}

function outcomeAtFirst({ form, needs }: Job, { other }: Setting): Outcome {
  if (form === 'other' && other === undefined) return { state: 'left out', reason: 'needs --against' }
  const isMissing = needs !== undefined && spawnSync(needs, ['--version']).error !== undefined
  return isMissing ? { state: 'left out', reason: `needs ${needs}` } : { state: 'measured', figures: [] }
}

/** The first command of a form unpacks and compiles it, so it isn't measured. */
async function openSite(form: Form, endpoint: string, { folder, other = '', scale, stop }: Setting): Promise<Site> {
  const home = path.join(folder, form)
  mkdirSync(home)
  const site = new Site({ home, installation: await install(form, home, other), endpoint, scale, stop })
  site.clear()
  await site.paceline(oneBlock(site))
  site.clear()
  return site
}

async function measureOnce(job: Job, site: Site): Promise<Figure> {
  try {
    const { work, seconds, cpuSeconds } = await job.measure(site)
    if (work > 0 && seconds > 0 && cpuSeconds > 0) return { work, seconds, cpuSeconds }
    throw new Error(
      `It was too short to measure: ${work} ${job.unit} in ${seconds} s, with ${cpuSeconds} s of CPU time`,
    )
  } finally {
    site.clear()
  }
}
