/** What `paceline load` says after its run: advice, and the commands for data that stays. Pure. */

import { CHANGES_OF_FILES } from '../../../io/mod.ts'
import { NO_FAULTS } from '../../../shared/deeds.ts'
import { plural } from '../../../shared/format.ts'
import { isFull, isUnsupported } from '../../../shared/io-errors.ts'
import { sum } from '../../../shared/numbers.ts'
import { simplest, sizesFor } from '../../arguments/block-sizes.ts'
import type { LoadOp } from '../../arguments/load-values.ts'
import { REQUEST_KEYS } from '../../arguments/set-keys.ts'
import type { Started } from '../../session/command-lines.ts'
import { cleanupLine } from '../../session/leftovers.ts'
import type { Outcome } from '../../session/outcome.ts'
import { adviceOnFill } from '../own-target.ts'
import { lineToDeleteData } from './data-set.ts'
import {
  changesNothing,
  concurrenciesOf,
  isOnBlocks,
  isRandom,
  type LoadLine,
  lineText,
  opsIn,
  phaseOf,
  readsData,
  type Site,
  withTargets,
} from './line.ts'
import { curedLine } from './refusals.ts'
import { CONTENT_KEYS, getsInParts, PART_KEYS } from './settings.ts'
import { ownPlace, type Targets, uriOf } from './site.ts'
import type { TranslatedStage } from './stages.ts'

/** Returns advice after a run in terms of the line's flags, such as what to change if the storage was full. It may be empty. */
export function adviceOnLoad(line: LoadLine, targets: Targets, { status, summary }: Outcome): string[] {
  if (targets[0].kind === 'device') {
    const isUnfilled = status === 'completed' && !line.existing && opsIn(...line.phases).every(changesNothing)
    return isUnfilled ? adviceOnFill(targets, line.size && Math.max(...line.size), line.notShared) : []
  }

  const stages = summary?.stages ?? []
  const agents = stages.flatMap((stage) => stage.agents)
  if (agents.some(({ code }) => code === 'NOT_SHARED')) {
    return ['For such hosts, this line would work:', lineText({ ...line, notShared: true })]
  }
  if (line.hosts !== null && !line.vmIdentity && agents.some(({ code }) => code === 'NO_CREDENTIALS')) {
    return ["The hosts don't get the variables of this shell. Put them into a file, and add --env-file FILE"]
  }
  if (agents.some(({ cause }) => isFull(cause)) || stages.some(({ failures }) => failures.some((one) => one.isFull))) {
    return ['To store less, lower --size, --count or --duration. With --once, a put stops after --count objects.']
  }

  const hasRunOut = stages.some(({ causes }) => causes.some(({ code }) => code === 'OBJECTS_RAN_OUT'))
  return hasRunOut ? ['--count sets the number of objects. A mix keeps them if it puts more than it deletes'] : []
}

/**
 * Returns lines that offer a command that would work, if a FUSE mount has refused an operation of the run; otherwise none. The command
 * can't try out a mount of other hosts, so only the run shows what that mount lacks.
 */
export function adviceOnMount(line: LoadLine, site: Site, { summary }: Pick<Outcome, 'summary'>): string[] {
  const isOnFuse = summary?.storage.some(({ fileSystem }) => fileSystem.startsWith('fuse'))
  const wasRefused = summary?.stages.some(({ agents }) => agents.some(({ cause = '' }) => isUnsupported(cause)))

  const cured = isOnFuse && wasRefused ? curedLine(line, site, { lacks: CHANGES_OF_FILES }) : null
  return cured === null || cured === line ? [] : ['On a mounted bucket, this line would work:', lineText(cured)]
}

/** Says what a run has added to the set of `--data`, and which command deletes it. Empty if the run has prepared no such set. */
export function linesOnDataSet(
  line: LoadLine,
  targets: Targets,
  stages: readonly TranslatedStage[],
  { summary, status }: Outcome,
): string[] {
  if (line.data === null || line.deleteData || summary === null) return []

  const prepares = summary.stages.filter(({ name }) =>
    stages.some(({ keys, isKept, isMeasured }) => isKept && !isMeasured && keys.name === name),
  )
  if (prepares.length === 0) return []

  const written = sum(
    prepares.flatMap(({ ops }) => ops),
    ({ op, count }) => (op === 'put' ? count : 0),
  )
  const hasFailed = status !== 'completed' || summary.verdict === 'failed' || summary.verdict === 'data_lost'
  const what = written === 0 ? 'had all that this line needs' : `has got ${plural(written, 'new object')}`
  return [
    `The data set ${line.data} ${hasFailed ? 'stays' : `${what}, and stays`}. To delete it:`,
    lineText({ ...lineToDeleteData(line), ...withTargets(targets.map((target) => uriOf(line, target))) }),
  ]
}

/**
 * Returns what to say after a run with `--no-cleanup`: the command that deletes the data. If the run has completed and put more than it
 * deleted, the commands that read the data again come first. `folder`: the result folder.
 */
export function linesOnKept(
  line: LoadLine,
  targets: Targets,
  stages: readonly TranslatedStage[],
  end: Outcome,
  folder: string,
  started: Started,
): string[] {
  const done = end.summary?.stages.flatMap((stage) => stage.ops) ?? []
  const countOf = (name: string): number => sum(done, ({ op, count }) => (op === name ? count : 0))
  const isReadable = end.status === 'completed' && countOf('put') > countOf('delete')
  const readings = isReadable
    ? foldersToRead(line, stages).map((one) => lineText(readingAgain(line, targets, one)))
    : []

  return [
    ...(readings.length > 0 ? ['To read the data again:', ...readings] : []),
    'To delete the data:',
    cleanupLine(folder, end, targets[0].command.runId, started),
  ]
}

/**
 * Returns the folders that are worth reading again, as paths below the line's own folder: '' is that folder itself. With a neighbour, it is
 * the last folder that still has objects, and with several sizes the last one of each size.
 */
function foldersToRead({ size, beside }: LoadLine, stages: readonly TranslatedStage[]): string[] {
  const hasSizes = size !== null && size.length > 1
  if (!hasSizes && beside === null) return ['']

  const used = stages.flatMap(({ uses }) => uses ?? [])
  const left = used.filter(({ folder }) => !used.some((one) => one.deletesAll && one.folder === folder))
  if (!hasSizes) return left.slice(-1).map(({ folder }) => folder)

  return size.flatMap((bytes) => left.findLast((one) => one.size === bytes)?.folder ?? [])
}

/** Returns the line that reads what this one has left in `folder`. */
function readingAgain(line: LoadLine, targets: Targets, folder: string): LoadLine {
  const ops = opsIn(...line.phases)
  const read = ops.find(readsData) ?? (ops.some(isOnBlocks) ? 'read' : 'get')
  const ofWrites = ['create_bucket', 'checksum', 'sign_payload']
  const ofRanges = read === 'get' && getsInParts(line) ? PART_KEYS : []
  const needed = [...REQUEST_KEYS, ...CONTENT_KEYS, ...ofRanges].filter((key) => !ofWrites.includes(key))

  return {
    ...line,
    ...withTargets(targets.map((target) => ownPlace(line, target) + folder)),
    phases: [phaseOf(read)],
    existing: true,
    beside: null,
    noCleanup: false,
    ...NO_FAULTS,
    backAfter: null,
    size: null,
    count: null,
    blockSize: isOnBlocks(read) ? blockSizesToReread(line, read) : null,
    ...(!isOnBlocks(read) && { jobs: null, depth: null, concurrency: concurrenciesOf(line) }),
    sync: false,
    label: null,
    set: line.set.filter((word) => needed.includes(word.split(/[.=]/)[0] ?? '')),
  }
}

/** A line that only reads takes no sizes for writes, and a sequential read no weights. */
function blockSizesToReread({ blockSize }: LoadLine, read: LoadOp): LoadLine['blockSize'] {
  const sizes = (blockSize ?? []).flatMap((size) => {
    const shares = sizesFor(size, 'read').map(({ direction, ...share }) => share)
    return shares.length === 0 || (shares.length > 1 && !isRandom(read)) ? [] : [simplest(shares)]
  })
  return sizes.length === 0 ? null : sizes
}
