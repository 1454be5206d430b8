/** Announces all that a line of `paceline load` writes and deletes. "Paced" writes have a fixed rate, so their amount is known. Pure. */

import { isKnown, isMuchLess, type PacedWrites, pacedWritesOf } from '../../../plan/kinds/execute/paced-writes.ts'
import type { Shares } from '../../../plan/kinds/mod.ts'
import { localPeerNames, type Plan, withAgents } from '../../../plan/mod.ts'
import { wantedAgents } from '../../../plan/wanted.ts'
import { sharesOf } from '../../../plan/work-shares.ts'
import { formatBytes, formatCount, plural, withoutZeros } from '../../../shared/format.ts'
import { printable } from '../../../shared/width.ts'
import { neighbourAlone, withoutNeighbour } from '../../../work/lanes/neighbour.ts'
import type { ExecuteWork } from '../../../work/types.ts'
import { timeText } from '../../arguments/timed-command.ts'
import type { Target } from '../own-target.ts'
import { changesNothing, isOnBlocks, type LoadLine, makes, opsIn, type Site, writesData } from './line.ts'
import { neighbourOf } from './neighbour.ts'
import { dataSetIn, ownPlace, type Targets } from './site.ts'
import type { TranslatedStage } from './stages.ts'
import { makesFolder, storedBy, USUAL_DEVICE_BYTES, usesStartOfDevice } from './translate.ts'

const amount = (bytes: number): string => withoutZeros(formatBytes(bytes))

/** Returns the whole announcement. Paths may be long, so each sentence with a path begins a line of its own. */
export function announcementOf(
  line: LoadLine,
  targets: Targets,
  site: Site,
  stages: readonly TranslatedStage[],
  plan: Plan,
  neighbour = targets[0],
): string {
  const paced = pacedWritesOfLine(plan, site, withoutNeighbour)
  const own = stages.filter(({ isOfNeighbour }) => !isOfNeighbour)
  const places = aboutPlaces(line, targets, site, own, paced)
  const beside = aboutNeighbour(line, neighbour, site, stages, plan)
  const command = line.beforeEach === null ? [] : [`Before each step, this runs here: ${printable(line.beforeEach)}`]
  const timed = line.during.map(
    ({ atMs, text }) => `At ${timeText(atMs)} of each step, this runs here: ${printable(text)}`,
  )
  return [places, ...aboutPacedWrites('load', line, site, paced), ...beside, ...command, ...timed].join('\n')
}

/** Empty without `--beside`. */
function aboutNeighbour(
  main: LoadLine,
  target: Target,
  ofMain: Site,
  all: readonly TranslatedStage[],
  plan: Plan,
): string[] {
  const neighbour = neighbourOf(main, ofMain)
  if (neighbour === null) return []

  const { line, site } = neighbour
  const paced = pacedWritesOfLine(plan, site, neighbourAlone)
  // The neighbour's prepares, and its part of each measured stage.
  const stages = all.flatMap((stage): TranslatedStage[] => {
    if (stage.neighbour !== undefined) return [{ keys: { name: stage.keys.name, workload: stage.neighbour } }]
    return stage.isOfNeighbour ? [stage] : []
  })
  const writesFreely = line.ioRate === null && opsIn(...line.phases).some((op) => isOnBlocks(op) && writesData(op))

  return [
    `The neighbour writes ${createdText(line, site, stages, paced)} to ${ownFoldersText(line, [target])}.`,
    ...(writesFreely
      ? ['The neighbour overwrites blocks in its files as fast as it can.']
      : aboutPacedWrites('neighbour', line, site, paced)),
  ]
}

/** "/mnt/x/paceline-load-1a2b3c4d, which is removed afterwards". */
function ownFoldersText(line: LoadLine, targets: readonly Target[]): string {
  const folders = printable(targets.map((target) => ownPlace(line, target)).join(', '))
  const fate = line.noCleanup ? 'kept' : 'removed afterwards'
  return targets.length > 1 ? `each of ${folders}, which are ${fate}` : `${folders}, which is ${fate}`
}

/** Returns what the measured stages write at a fixed rate, in each target. `loadIn` chooses the main load or the neighbour from a workload. */
function pacedWritesOfLine(
  plan: Plan,
  { agents, places }: Site,
  loadIn: (work: ExecuteWork) => ExecuteWork | null,
): PacedWrites {
  const named = withAgents(plan, localPeerNames(plan, agents))
  const isWorkload = (shares: Shares): shares is Shares<ExecuteWork> => shares.every(({ work }) => 'ops' in work)
  const measured = plan.outline.stages.flatMap(({ metrics, iterations }) => (metrics.length > 0 ? iterations : []))
  const shares = sharesOf(named, wantedAgents(named, agents))

  const workloads = measured.map(({ sequence }) => shares[sequence - 1] ?? []).filter(isWorkload)
  const ofLoad = (share: Shares<ExecuteWork>[number]): Shares<ExecuteWork> => {
    const work = loadIn(share.work)
    return work === null ? [] : [{ ...share, work }]
  }

  const all = pacedWritesOf(workloads.map((iteration) => iteration.flatMap(ofLoad)))
  const each = (total: number): number => Math.round(total / places.length)
  return {
    created: { objects: each(all.created.objects), bytes: each(all.created.bytes) },
    keptBytes: each(all.keptBytes),
    overwrittenBytes: each(all.overwrittenBytes),
  }
}

/** Returns sentences on the writes that need no space: overwrites, and puts that are deleted again. */
function aboutPacedWrites(
  who: 'load' | 'neighbour',
  { once }: LoadLine,
  { places }: Site,
  paced: PacedWrites,
): string[] {
  const { created, keptBytes, overwrittenBytes } = paced
  const each = places.length > 1 ? ' in each target' : ''

  const sentences: string[] = []
  if (isKnown(overwrittenBytes) && !once) {
    sentences.push(`At its rate, the ${who} writes about ${amount(overwrittenBytes)} in place${each}.`)
  }
  if (isKnown(created.bytes) && isMuchLess(keptBytes, created.bytes)) {
    const left = keptBytes === 0 ? 'keep up with its puts' : `leave about ${amount(keptBytes)} of the new ones${each}`
    sentences.push(`The ${who}'s deletes ${left}.`)
  }
  return sentences
}

/** Returns the first sentences of the announcement: what the main load does in which folder or device. */
function aboutPlaces(
  line: LoadLine,
  targets: Targets,
  site: Site,
  stages: readonly TranslatedStage[],
  paced: PacedWrites,
): string {
  const all = (placeIn: typeof ownPlace): string => printable(targets.map((target) => placeIn(line, target)).join(', '))
  const each = targets.length > 1 ? ' in each target' : ''
  const ops = opsIn(...line.phases)

  if (site.kind === 'device') return aboutDevices(line, targets, site)
  if (line.deleteData) return `This deletes the objects that --data has kept, and nothing else, in ${all(dataSetIn)}`
  if (line.existing && ops.every(changesNothing)) return `The load only reads what is in ${all(ownPlace)}`
  if (line.existing)
    return `The load overwrites blocks of existing files, if Paceline has made them all.\nThey are in ${all(ownPlace)}`

  const temporary = stages.filter(({ isKept }) => !isKept)
  const created = `Writing ${createdText(line, site, temporary, paced)} to ${ownFoldersText(line, targets)}.`
  if (line.data === null) return created

  const kept = stages.filter(({ isKept }) => isKept)
  if (kept.length === 0) return `No phase uses the data set.\n${created}`

  const { objects, bytes } = storedBy(kept)
  const needed = `${plural(objects, site.kind === 'objects' ? 'object' : 'file')} (${amount(bytes)})${each}`
  const changes = changesOf(kept).join(' ')
  return [
    `The load uses ${needed} of a data set, and writes missing or incomplete ones.`,
    ...(changes === '' ? [] : [changes]),
    `The data set stays: ${all(dataSetIn)}`,
    ...(makesFolder(stages) ? [created] : []),
  ].join('\n')
}

const CHANGES_OF_KEPT: Readonly<Record<string, string>> = {
  write: 'It overwrites blocks in them.',
  setattr: 'It sets their times.',
  tag: 'It sets their tags.',
  copy: 'It makes copies beside them, which are deleted at the end.',
}

function changesOf(kept: readonly TranslatedStage[]): string[] {
  const ops = kept.flatMap(({ keys: { workload = [] } }) => workload.map(({ op }) => String(op)))
  return [...new Set(ops)].flatMap((op) => CHANGES_OF_KEPT[op] ?? [])
}

/** Returns what the stages create, such as "1,000 files (1 GiB), and copies of them,". */
function createdText(
  { phases, once, ioRate }: LoadLine,
  { kind }: Site,
  stages: readonly TranslatedStage[],
  { created }: PacedWrites,
): string {
  const ops = opsIn(...phases)
  const inFolder = ops.includes('mkdir') || ops.includes('rmdir') ? 'name' : 'file'
  const thing = kind === 'objects' ? 'object' : inFolder

  // Prepares and single passes store a known number. Timed puts add to it: a number that their rate gives, or as many as they can.
  const { objects, bytes } = storedBy(stages)
  const limit = ioRate === null ? 'as possible' : 'as the rate allows'
  const sizeText = (size: number): string => (size === 0 ? '' : ` (${amount(size)})`)
  const isPaced = !once && isKnown(created.objects)
  if (objects === 0 && isPaced) return `about ${plural(created.objects, thing)}${sizeText(created.bytes)}`
  if (objects === 0) return `as many ${thing}s ${limit}`

  const upTo = stages.some(({ mayStoreLess }) => mayStoreLess) ? 'up to ' : ''
  const known = `${upTo}${plural(objects, thing)}${sizeText(bytes)}`
  if (isPaced) return `${known}, and about ${formatCount(created.objects)} more${sizeText(created.bytes)},`
  if (!once && ops.some(makes)) return `${known}, and as many more ${limit},`
  const copies = stages.some(({ keys }) => keys.workload?.some(({ op }) => op === 'copy'))
  return copies ? `${known}, and copies of them,` : known
}

function partOfDevices(line: LoadLine, targets: Targets, site: Site): string {
  const names = targets.map(({ place }) => place).join(', ')
  const devices = targets.length > 1 ? `each of ${names}` : names

  if (usesStartOfDevice(line, site)) return `up to ${amount(USUAL_DEVICE_BYTES)} at the start of ${devices}`
  if (line.size !== null) return `the first ${amount(Math.max(...line.size))} of ${devices}`
  return targets.length > 1 ? devices : `all of ${devices}`
}

function aboutDevices(line: LoadLine, targets: Targets, site: Site): string {
  const [{ isHere }] = targets
  const part = partOfDevices(line, targets, site)
  const what = opsIn(...line.phases).some(writesData)
    ? `The load overwrites ${part}. The data there is lost.`
    : `The load reads ${part}, and writes nothing.`

  const isDivided = !isHere && site.agents > 1 && !line.notShared
  return isDivided ? `${what} Hosts that share a device divide its blocks, and each other host uses all blocks.` : what
}
