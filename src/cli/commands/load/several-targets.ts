/** Refuses targets that can't be measured side by side. */

import { realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { numberOf } from '../../../io/mod.ts'
import { usageError } from '../../../shared/errors.ts'
import { shortUri } from '../../../shared/schemes.ts'
import { whileAnswering } from '../../session/mounts.ts'
import type { Target } from '../own-target.ts'
import { type LoadLine, lineText, targetsOf, withTargets } from './line.ts'

const KIND_WORDS = { files: 'a folder', objects: 'object storage', device: 'a raw device' }

/** What a target is, whatever it is called. */
interface Identity {
  readonly typed: string
  /** It ends with a slash. That of a partition or a subfolder starts with that of its disk or its parent. */
  readonly path: string
  /** Also the same for two mounts of one folder. Null if this machine can't see it. */
  readonly inode: string | null
}

/**
 * Throws PacelineError USAGE if the line's targets can't be measured side by side: for example, if they differ in kind or scheme, or if two
 * are the same place.
 */
export async function checkTargets(line: LoadLine, targets: readonly [Target, ...Target[]]): Promise<void> {
  const typed = targetsOf(line)
  const apart = typed.flatMap((one) => one.split(/,(?=\/|\w+:\/\/)/))
  if (apart.length > typed.length) {
    throw usageError(`Spaces separate targets. This line would work:\n${lineText({ ...line, ...withTargets(apart) })}`)
  }
  if (targets.length === 1) return

  checkAlike(line, targets)
  const known: Identity[] = []
  for (const [at, target] of targets.entries()) {
    const own = await identityOf(typed[at] ?? '', target, line)
    for (const other of known) checkApart(other, own, line.existing || target.kind === 'device')
    known.push(own)
  }
}

/** Throws PacelineError USAGE unless the target of `--beside` fits the line's `first` target. `typed`: as the neighbour names it. */
export function checkNeighbourTarget(line: LoadLine, first: Target, typed: string, target: Target): void {
  const isFirst = target.place.replace(/\/+$/, '') === first.place.replace(/\/+$/, '')
  checkKind(line, first, typed, target)
  // A neighbour is a load of its own, so it may choose between direct and buffered I/O.
  if (target.kind !== 'files') checkScheme(line, typed)
  if (!isFirst) checkApartInPlan(line, [first, target])
}

function checkAlike(line: LoadLine, [first, ...others]: readonly [Target, ...Target[]]): void {
  for (const [at, other] of others.entries()) {
    checkKind(line, first, line.otherTargets[at] ?? '', other)
    checkScheme(line, line.otherTargets[at] ?? '')
  }
  checkApartInPlan(line, [first, ...others])
}

/** The plan has several targets in the paths of its entries, and so has neither wildcards nor endpoints for them. */
function checkApartInPlan(line: LoadLine, targets: readonly Target[]): void {
  const odd = targets.find(({ place }) => /[*?]/.test(place))
  if (odd !== undefined) throw usageError(`One of several targets can't have * or ? in its name: ${odd.place}`)
  if ((line.endpoint?.length ?? 0) > 1) throw usageError('--endpoint: several gateways need a line with one target')
}

function checkKind(line: LoadLine, first: Target, typed: string, { kind }: Target): void {
  if (kind !== first.kind) {
    const kinds = `${line.target} is ${KIND_WORDS[first.kind]}, and ${typed} is ${KIND_WORDS[kind]}`
    throw usageError(`The targets of a line must be of one kind, but ${kinds}`)
  }
}

function checkScheme(line: LoadLine, typed: string): void {
  const schemeOf = (text: string): string => /^\w+:\/\//.exec(text)?.[0] ?? ''
  if (schemeOf(typed) !== schemeOf(line.target)) {
    throw usageError(`The targets of a line must have one scheme, or none, but ${line.target} and ${typed} differ`)
  }
}

async function identityOf(typed: string, { kind, place, isHere }: Target, { endpoint }: LoadLine): Promise<Identity> {
  const named = { typed, path: `${place.replace(/\/+$/, '')}/`, inode: null }
  if (kind === 'objects') {
    const server = endpoint?.[0] === undefined ? '' : `${new URL(endpoint[0]).host}/`
    return { ...named, path: shortUri(named.path).replace(`://${server}`, '://') }
  }
  if (!isHere) return named

  const look = async (): Promise<Identity> => {
    const { dev, ino, rdev } = await stat(place, { bigint: true })
    const real = await realpath(kind === 'device' ? `/sys/dev/block/${numberOf(rdev)}` : place)
    return { typed, path: path.join(real, '/'), inode: kind === 'device' ? null : `${dev} ${ino}` }
  }
  // Later checks say what is wrong with a missing target.
  const looking = look().catch(() => named)
  return await whileAnswering(place, looking)
}

/** `usesAll`: the line uses all of each target, and not a new subfolder. */
function checkApart(one: Identity, other: Identity, usesAll: boolean): void {
  if (one.path === other.path || (one.inode !== null && one.inode === other.inode)) {
    const names =
      one.typed === other.typed ? `${one.typed} is given twice` : `${one.typed} and ${other.typed} are one target`
    throw usageError(`${names}. Name it once, and raise --jobs or --concurrency for more load`)
  }

  const [outer, inner] = one.path.length < other.path.length ? [one, other] : [other, one]
  if (usesAll && inner.path.startsWith(outer.path)) {
    throw usageError(`${inner.typed} is a part of ${outer.typed}. Leave one out`)
  }
}
