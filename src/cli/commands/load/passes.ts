/** Divides a line of `paceline load` into passes: runs through all its phases. A row is one measured combination of its lists. Pure. */

import { listsNames } from '../../../work/operations.ts'
import type { ListFlag } from '../../arguments/load-command.ts'
import type { Phase } from '../../arguments/load-values.ts'
import {
  combinationsOf,
  hasOnlyBlocks,
  isOnBlocks,
  type LoadLine,
  listsOf,
  makes,
  opsIn,
  plainOp,
  removes,
  type Site,
  suffixOf,
  wantsEmptyFiles,
  wordsOfCombination,
  writesData,
} from './line.ts'
import type { Pass } from './load-keys.ts'

/**
 * Returns one pass if `steps` and `repeat` can express the line. Otherwise one for each combination of its lists, and for each `--repeat` if
 * the phases change their data. `typed`: the line before it got its defaults.
 */
export function passesOf(line: LoadLine, site: Site, typed: LoadLine): Pass[] {
  const isRepeatable = keepsItsData(line, site)

  // With a file for each job, the rows of a sweep need different numbers of files. If a small row can leave files unused, all rows share
  // the files of the largest. That is impossible if a phase goes through all files, or if `--set` spreads the jobs over them.
  const variesFiles = countsFilesByList(typed, site)
  const usesAllFiles = !line.phases.every(hasOnlyBlocks) || (line.once && opsIn(...line.phases).some(writesData))
  const jobsShareFiles = line.set.some((word) => /\b(skew|interleaved|blocks)\b/.test(word))
  const hasSpareFiles = variesFiles && !usesAllFiles && !jobsShareFiles

  const fitsOnePass = isRepeatable && !(variesFiles && usesAllFiles) && canBeSteps(line)
  if (fitsOnePass) return [{ line, suffix: '', hasSpareFiles }]

  // A pass has a file for each of its jobs, or the default count for each of its working agents, or else the count of the line.
  const countFollowsJobs = variesFiles && !hasSpareFiles
  const hasDefaultCount = typed.count === null && line.data === null
  const countFollowsAgents = !variesFiles && hasDefaultCount && (line.once || !isRepeatable)
  const countOf = (one: LoadLine, working: number): number | null => {
    if (countFollowsJobs) return filesOfJobs(one, { ...site, agents: working })
    return one.count !== null && countFollowsAgents ? (one.count / site.agents) * working : one.count
  }

  const combinations = countFollowsJobs && line.data !== null ? fewestFilesFirst(line, site) : combinationsOf(line)
  const runs = isRepeatable ? 1 : (line.repeat ?? 1)
  return combinations.flatMap((one) => {
    const [working = site.agents] = one.agents ?? []
    const words = wordsOfCombination(one, listsOf(line))
    return Array.from(
      { length: runs },
      (_, index): Pass => ({
        line: { ...one, ...(!isRepeatable && { repeat: null }), count: countOf(one, working) },
        suffix: suffixOf(runs > 1 ? [...words, `run${index + 1}`] : words),
        ...(working < site.agents && { working }),
        hasSpareFiles,
      }),
    )
  })
}

/** Tells whether the line's lists can become the steps of its stages. */
function canBeSteps(line: LoadLine): boolean {
  const lists = listsOf(line)

  // A stage with steps is only judged at its knee, but the limits of a line are meant for each row.
  if (lists.length > 0 && line.set.some((word) => /^expect[.=]/.test(word))) return false
  // Data that stays needs a folder for each size, so that later lines can read one of them.
  if (lists.includes('size') && (line.data !== null || line.noCleanup)) return false
  // Steps over the size would also give the neighbour their objects.
  if (lists.includes('size') && line.beside !== null) return false

  return lists.every((flag) => line.phases.every((phase) => takesSteps(phase, flag, line)))
}

/** Whether the line has a file for each job or agent by default, and a list of those. */
function countsFilesByList(typed: LoadLine, site: Site): boolean {
  const lists = listsOf(typed)
  if (hasFileForEachJob(typed, site)) return lists.includes('jobs') || lists.includes('agents')

  const hasFileForEachAgent = hasFileForEachJob({ ...typed, jobs: [1] }, site) && typed.phases.every(hasOnlyBlocks)
  return hasFileForEachAgent && lists.includes('agents')
}

/** A data set only grows. So if each combination must use all files that the line has prepared, the fewest files come first. */
function fewestFilesFirst(line: LoadLine, site: Site): LoadLine[] {
  const filesOf = (one: LoadLine): number => filesOfJobs(one, { ...site, agents: one.agents?.[0] ?? site.agents })
  const ofSizes = Map.groupBy(combinationsOf(line), ({ size }) => size?.[0]).values()
  return [...ofSizes].flatMap((same) => same.sort((a, b) => filesOf(a) - filesOf(b)))
}

/** Whether each phase can run again and again, and each time finds the data that it found first. */
function keepsItsData(line: LoadLine, { kind }: Site): boolean {
  const { phases, once, data, existing, beside } = line
  const ops = opsIn(...phases)
  const feedsLaterPhase = phases.slice(0, -1).some((phase) => opsIn(phase).every(makes))
  const beginsEmpty = once || wantsEmptyFiles(line)
  const fillsFiles = beginsEmpty && kind === 'files' && data === null && !existing && ops.map(plainOp).includes('write')
  return !opsIn(...phases, beside?.phase ?? []).some(removes) && !feedsLaterPhase && !fillsFiles
}

function takesSteps(phase: Phase, flag: ListFlag, { once }: LoadLine): boolean {
  // --count is for all agents together, so each agent's share depends on their number.
  if (flag === 'agents') return !(once && opsIn(phase).every(makes))
  if (flag === 'jobs' || flag === 'depth') return hasOnlyBlocks(phase)
  return flag !== 'size' || takesStepsOverSize(phase)
}

/** Such steps only give their own objects to gets and copies, and to the entries beside those. */
function takesStepsOverSize(phase: Phase): boolean {
  const ops = opsIn(phase)
  if (ops.some((op) => isOnBlocks(op) || listsNames(op))) return false
  return ops.includes('get') || ops.includes('copy') || ops.every((op) => op === 'put')
}

/** Tells whether the line creates one file for each job, as it does in a folder with `--jobs` and without `--count`. */
export function hasFileForEachJob({ jobs, count, existing }: LoadLine, { kind }: Site): boolean {
  return jobs !== null && count === null && kind === 'files' && !existing
}

export function filesOfJobs({ jobs }: LoadLine, { agents }: Site): number {
  return Math.max(...(jobs ?? [1])) * agents
}
