/** What a line with `--beside` can't do, and how to correct it. Pure. */

import { phaseText } from '../../arguments/load-values.ts'
import { NEIGHBOUR_FLAGS, type Neighbour } from '../../arguments/neighbour.ts'
import {
  concurrenciesOf,
  type Fault,
  hasOnlyBlocks,
  type LoadLine,
  plainSetting,
  runsOnce,
  type Site,
  wantsEmptyFiles,
} from './line.ts'

/** Refuses what a stage with a neighbour can't express. */
export function* ofNeighbourInLine(line: LoadLine, { kind }: Site): Iterable<Fault> {
  const { beside, phases, once, existing, otherTargets, jobs, depth } = line
  if (beside === null) return

  if (kind === 'device') {
    yield { why: '--beside needs a new subfolder for the neighbour, but a raw device has none', cure: { beside: null } }
  }
  if (existing) {
    yield { why: '--beside creates data for the neighbour, but --existing creates nothing', cure: { existing: false } }
  }
  if (once) {
    const why = '--beside needs phases that run for a time, so that both loads end together. Leave out --once'
    yield { why, cure: { once: false } }
  }

  const single = phases.find((phase) => runsOnce(phase, line))
  if (single !== undefined) {
    const why = `--beside needs phases that run for a time, but ${phaseText(single)} ends with its last object`
    yield { why, cure: phases.length > 1 ? { phases: phases.filter((one) => one !== single) } : { beside: null } }
  }
  if (runsOnce(beside.phase, line)) {
    const why = `--beside: a neighbour works for the whole phase, but ${phaseText(beside.phase)} ends with its last object. Mix it with what creates them, as in put:50,delete:50`
    yield { why, cure: { beside: null } }
  }

  if (otherTargets.length > 0 && beside.target === null) {
    const target = line.target.includes('/') ? line.target : `./${line.target}`
    yield { why: '--beside: with several targets, name that of the neighbour', cure: { beside: { ...beside, target } } }
  }
  if ((jobs ?? depth) !== null && kind === 'files' && !hasOnlyBlocks(beside.phase)) {
    const why = `With --jobs or --depth, a neighbour can only read and write blocks, but it has ${phaseText(beside.phase)}. Use --concurrency`
    yield { why, cure: { jobs: null, depth: null, concurrency: concurrenciesOf(line) } }
  }
  if (wantsEmptyFiles(line)) {
    const why =
      '--set reserve lets only the first write begin with empty files, so it would differ from the writes beside the neighbour'
    yield { why, cure: { set: line.set.filter((word) => !/^reserve\b/.test(plainSetting(word))) } }
  }
}

/** Turns a fault of the neighbour's own line into one of the line that has it. If its flags can't correct it, the neighbour goes. */
export function asFaultOfLine({ why, cure }: Fault, beside: Neighbour): Fault {
  // A line would keep the --count of its puts with --once.
  const { phases = [beside.phase], once, ...flags } = cure
  const [phase, ...others] = phases
  const isPossible = Object.keys(flags).every((key) => NEIGHBOUR_FLAGS.some((one) => one === key))

  const cured = phase !== undefined && others.length === 0 && isPossible
  const changes: Partial<Neighbour> = { ...flags, ...(once && { count: null }) }
  return { why: `--beside: ${why}`, cure: { beside: cured ? { ...beside, ...changes, phase } : null } }
}
