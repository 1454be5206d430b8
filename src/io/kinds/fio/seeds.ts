/**
 * Keeps the groups of a job from repeating each other's random offsets, which a cache would then serve. fio derives the offsets from the
 * number of a thread. Here each group is a fio process of its own, which counts its threads from 1 again. Pure.
 */

import { type JobSection, optionOf, withOverrides } from '../../../work/kinds/fio/job-file.ts'

/** A prime, so that fio's product of the seed and a thread's number doesn't repeat that of another group. */
const SEED_STEP = 1_000_003

/** Returns a section with a seed of its own, if it comes after other groups and would get their offsets. */
export function withOwnSeed<Section extends JobSection>(section: Section, threadsBefore: number): Section {
  const written = (name: string): string | null => optionOf(section, name)
  const isRandom = written('rw')?.startsWith('rand') === true
  // A job that verifies must find the blocks that an earlier group has written.
  if (threadsBefore === 0 || !isRandom || written('verify') !== null || written('randrepeat') === '0') return section

  // With randrepeat, older versions of fio ignore the seed.
  const seed = (Number(written('randseed')) || 0) + 1 + SEED_STEP * threadsBefore
  return withOverrides(section, { randrepeat: '0', randseed: String(seed) })
}
