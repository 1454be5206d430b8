/**
 * fio counts every `startdelay` from the start of the whole job, once all files exist. Here each group of a job is a process of its own,
 * so its delays are shortened by the time that the groups before it took. A process that enters a running group shortens its times too. Pure.
 */

import type { FioWork } from '../../../work/kinds/fio/data.ts'
import { datalessEngine } from '../../../work/kinds/fio/engines.ts'
import { optionsWith, runsByTime } from '../../../work/kinds/fio/groups.ts'
import { type JobSection, jobWithLines, readJobFile } from '../../../work/kinds/fio/job-file.ts'
import { msIn } from '../../../work/kinds/fio/values.ts'
import { LEFT_MS_MIN } from '../../engine/running/late-start.ts'
import { delayOf } from './timing.ts'

/**
 * Tracks how much of a fio job's time has passed when each of its groups (the sections that run together) begins. A group lasts from its
 * common start to the common start of the next layout, in which fio creates files. Both are agreed, so all hosts get the same delays. The
 * layouts don't count: they would use up the idle time that the job gives the storage.
 */
export class JobClock {
  /** The group that was laid out last, and the job's time at its start, ms. */
  #last = { position: 0, spentMs: 0 }
  /** When it started to run; null if it hasn't. */
  #startAt: number | null = null

  /** Notes that the layout of a group starts at `startAt`, and returns the job's time at the start of that group, ms. */
  layOut(group: FioWork['group'], startAt: number): number {
    this.#last = { position: group?.position ?? 0, spentMs: this.#spentMs(group, startAt) }
    this.#startAt = null
    return this.#last.spentMs
  }

  /** Notes the common start of the group that was laid out last. */
  run(startAt: number): void {
    this.#startAt = startAt
  }

  #spentMs(group: FioWork['group'], at: number): number {
    if (group === undefined) return 0

    const { position, spentMs } = this.#last
    // `until_steady` repeats the last group, and each round gets the same rest.
    if (group.position === position) return spentMs
    // A process that replaces a lost one hasn't seen the earlier groups.
    if (group.position !== position + 1 || this.#startAt === null) return group.plannedAtMs

    return spentMs + at - this.#startAt
  }
}

/** Returns the section with its `startdelay` shortened by `spentMs`: of `startdelay=13`, 1 s is left after 12 s. */
export function withDelayLeft<Section extends JobSection>(section: Section, spentMs: number): Section {
  const delay = delayOf(section)
  if (delay === null || spentMs === 0) return section

  const ends = [delay.ms, delay.ms + delay.spreadMs].map((ms) => `${Math.max(0, Math.round(ms - spentMs))}ms`)
  const left = { name: 'startdelay', value: ends.join('-'), line: section.from }
  return { ...section, options: [...section.options, left] }
}

/**
 * Returns the fio work for a process that starts `lateByMs` late: that time is taken off each section's `startdelay`, then its `ramp_time`,
 * then its `runtime`. Of `ramp_time=10` and `runtime=60`, 40 s without a ramp are left after 30 s. Null unless every section is
 * `time_based` and has a second left, or if an engine creates or deletes files.
 */
export function forTimeLeft({ group, ...work }: FioWork, lateByMs: number): FioWork | null {
  const writtenIn = optionsWith(work.env)
  const sections = readJobFile(work.job)
  const lines = new Map<JobSection, string[]>()

  for (const section of sections) {
    const usesUpFiles = datalessEngine(writtenIn(section, 'ioengine'))?.does !== undefined
    if (!runsByTime(section) || usesUpFiles) return null

    const time = (name: string): number => msIn(writtenIn(section, name) ?? '0') ?? Number.NaN
    const beginsMs = Math.max(0, time('startdelay') - (group?.plannedAtMs ?? 0))
    const measuresMs = beginsMs + time('ramp_time')
    const endsMs = measuresMs + time('runtime')
    const leftOf = (fromMs: number, untilMs: number): number =>
      Math.max(0, Math.round(untilMs - Math.max(fromMs, lateByMs)))

    const runtimeMs = leftOf(measuresMs, endsMs)
    if (Number.isNaN(runtimeMs) || runtimeMs < LEFT_MS_MIN) return null
    lines.set(section, [
      `startdelay=${leftOf(0, beginsMs)}ms`,
      `ramp_time=${leftOf(beginsMs, measuresMs)}ms`,
      `runtime=${runtimeMs}ms`,
    ])
  }
  return { ...work, job: jobWithLines(work.job, sections, (section) => lines.get(section) ?? []) }
}
