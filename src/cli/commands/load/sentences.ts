/** What `paceline load` says before and after its run. Pure. */

import { CHANGES_OF_FILES, isFull, isUnsupported } from '../../../io/mod.ts'
import { REQUEST_KEYS } from '../../arguments/set-keys.ts'
import { cleanupLine, type Started } from '../../session/leftovers.ts'
import type { SessionEnd } from '../../session/session.ts'
import { formatBytes, plural, withoutZeros } from '../../shared/format.ts'
import { sum } from '../../shared/numbers.ts'
import { adviceOnFill, type Target } from '../own-target.ts'
import {
  changesNothing,
  concurrenciesOf,
  isOnBlocks,
  type Line,
  lineText,
  makes,
  opsIn,
  phaseOf,
  readsData,
  type Site,
  writesData,
} from './line.ts'
import { curedLine } from './refusals.ts'
import { CONTENT_KEYS, getsInParts, PART_KEYS } from './settings.ts'
import { ownPlace } from './site.ts'
import type { Stage } from './stages.ts'
import { storedBy, USUAL_DEVICE_BYTES, usesStartOfDevice } from './translate.ts'

const amount = (bytes: number): string => withoutZeros(formatBytes(bytes))

/** All that the line writes and deletes. */
export function announcementOf(line: Line, target: Target, site: Site, stages: readonly Stage[]): string {
  if (site.kind === 'device') return aboutDevice(line, target, site)
  if (line.existing) return `The load only reads what is in ${ownPlace(line, target)}`

  const end = line.noCleanup ? 'stays' : 'is deleted at the end'
  return `The load creates ${createdText(line, site, stages)} in a new folder, which ${end}: ${ownPlace(line, target)}`
}

function createdText({ phases, once, ioRate }: Line, { kind }: Site, stages: readonly Stage[]): string {
  const ops = opsIn(...phases)
  const inFolder = ops.includes('mkdir') || ops.includes('rmdir') ? 'name' : 'file'
  const thing = kind === 'objects' ? 'object' : inFolder

  const { objects, bytes } = storedBy(stages)
  const asItCan = ioRate === null ? 'as it can' : 'as its rate allows'
  if (objects === 0) return `as many ${thing}s ${asItCan}`

  const upTo = stages.some(({ mayStoreLess }) => mayStoreLess) ? 'up to ' : ''
  const known = `${upTo}${plural(objects, thing)}${bytes === 0 ? '' : ` (${amount(bytes)})`}`
  if (!once && ops.some(makes)) return `${known}, and as many more ${asItCan},`
  return ops.includes('copy') ? `${known}, and copies of them,` : known
}

function aboutDevice(line: Line, { place, isHere }: Target, site: Site): string {
  const sized = line.size === null ? `all of ${place}` : `the first ${amount(Math.max(...line.size))} of ${place}`
  const part = usesStartOfDevice(line, site) ? `up to ${amount(USUAL_DEVICE_BYTES)} at the start of ${place}` : sized
  const what = opsIn(...line.phases).some(writesData)
    ? `The load overwrites ${part}. The data there is lost.`
    : `The load reads ${part}, and writes nothing.`

  const isDivided = !isHere && site.agents > 1 && !line.notShared
  return isDivided ? `${what} The hosts divide its blocks. If each has a device of its own, add --not-shared.` : what
}

/** Advice in the words of the flags. */
export function adviceOnLoad(line: Line, target: Target, { status, summary }: SessionEnd): string[] {
  if (target.kind === 'device') {
    const isUnfilled = status === 'completed' && opsIn(...line.phases).every(changesNothing)
    return isUnfilled ? adviceOnFill(target, line.size && Math.max(...line.size), line.notShared) : []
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
    return ['To store less, lower --size, --count or --duration. With --once, a put stops after --count objects']
  }

  const hasWaited = stages.some(({ causes }) => causes.some(({ code }) => /^WAITED_FOR_LANES$|RATE_LAGGED$/.test(code)))
  if (hasWaited && line.depth !== null) return ['To raise the concurrency of this line, raise --depth or --jobs']

  const hasRunOut = stages.some(({ causes }) => causes.some(({ code }) => code === 'OBJECTS_RAN_OUT'))
  return hasRunOut ? ['--count sets the number of objects. A mix keeps them if it puts more than it deletes'] : []
}

/** The command can't try out a mount of other hosts, so only the run shows what that lacks. */
export function adviceOnMount(line: Line, site: Site, { summary }: Pick<SessionEnd, 'summary'>): string[] {
  const isOnFuse = summary?.storage.some(({ fileSystem }) => fileSystem.startsWith('fuse'))
  const wasRefused = summary?.stages.some(({ agents }) => agents.some(({ cause = '' }) => isUnsupported(cause)))

  const cured = isOnFuse && wasRefused ? curedLine(line, site, { lacks: CHANGES_OF_FILES }) : null
  return cured === null || cured === line ? [] : ['On a mounted bucket, this line would work:', lineText(cured)]
}

/** For --no-cleanup. `folder`: the results. */
export function linesOnKept(line: Line, target: Target, end: SessionEnd, folder: string, started: Started): string[] {
  const done = end.summary?.stages.flatMap((stage) => stage.ops) ?? []
  const countOf = (name: string): number => sum(done, ({ op, count }) => (op === name ? count : 0))
  const isReadable = end.status === 'completed' && countOf('put') > countOf('delete')

  return [
    ...(isReadable ? ['To read the data again:', lineText(readingAgain(line, target))] : []),
    'To delete the data:',
    cleanupLine(folder, end, target.command.runId, started),
  ]
}

function readingAgain(line: Line, target: Target): Line {
  const ops = opsIn(...line.phases)
  const read = ops.find(readsData) ?? (ops.some(isOnBlocks) ? 'read' : 'get')
  const ofWrites = ['create_bucket', 'checksum', 'sign_payload']
  const ofRanges = read === 'get' && getsInParts(line) ? PART_KEYS : []
  const needed = [...REQUEST_KEYS, ...CONTENT_KEYS, ...ofRanges].filter((key) => !ofWrites.includes(key))

  return {
    ...line,
    target: ownPlace(line, target),
    phases: [phaseOf(read)],
    existing: true,
    noCleanup: false,
    size: null,
    count: null,
    blockSize: isOnBlocks(read) ? line.blockSize : null,
    ...(!isOnBlocks(read) && { jobs: null, depth: null, concurrency: concurrenciesOf(line) }),
    sync: false,
    label: null,
    set: line.set.filter((word) => needed.includes(word.split(/[.=]/)[0] ?? '')),
  }
}
