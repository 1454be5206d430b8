/** Works out how much space a log or a script takes at its fullest, by following its puts and deletes. */

import { existsSync } from 'node:fs'
import { localPath } from '../../../shared/schemes.ts'
import { type Growth, paceOf } from '../../../work/lanes/growth.ts'
import { OPS } from '../../../work/operations.ts'
import type { Space } from '../../../work/safeguards.ts'
import type { StageContext } from '../../../work/types.ts'
import type { LogPart } from '../../lanes/jobs.ts'
import { sizeOfFile } from '../../stores/free-space.ts'

const PUT = OPS.indexOf('put')
const DELETE = OPS.indexOf('delete')
const NO_SPACE: Space = { bytes: 0, inodes: 0 }

/**
 * Returns what a log or a script adds to its folders at its fullest: the whole log if all agents are on this host, otherwise this agent's
 * part. `isExact`: less the files that its puts replace. It then looks at them, and blocks the thread.
 */
export function growthOfLog(
  { log, own, times }: LogPart,
  context: StageContext,
  lanes: number,
  isExact: boolean,
): Growth[] {
  const { names } = log
  const ops = new Uint8Array(log.ops)
  const nameOf = new Uint32Array(log.nameOf)
  const bytes = new Float64Array(log.bytes)
  const offsets = new Uint32Array(names.offsets)
  const baseOf = new Uint16Array(names.baseOf)
  const folders = names.bases.map(localPath)
  if (!ops.includes(PUT) || folders.every((folder) => folder === null)) return []

  const spaceAfter = (position: number): Space =>
    ops[position] === PUT ? { bytes: bytes[position] ?? 0, inodes: 1 } : NO_SPACE
  const spaceAtStart = (name: number, folder: string): Space => {
    if (!isExact) return NO_SPACE
    const file = folder + Buffer.from(names.text).toString('utf8', offsets[name], offsets[name + 1])
    return existsSync(file) ? { bytes: sizeOfFile(file), inodes: 1 } : NO_SPACE
  }

  // A log may have millions of names, so these are arrays.
  const isChanged = new Uint8Array(names.count)
  const lastChanges = new Uint32Array(names.count)
  const tallies = folders.map(() => ({ now: { ...NO_SPACE }, peak: { ...NO_SPACE }, largest: 0 }))
  // A script only has the operations of one agent.
  const isWhole = times === null && context.agentsOnHost === context.agents.length

  for (const position of isWhole ? ops.keys() : new Uint32Array(own)) {
    const name = nameOf[position] ?? 0
    const folder = folders[baseOf[name] ?? 0]
    const tally = tallies[baseOf[name] ?? 0]
    if (folder == null || tally === undefined || (ops[position] !== PUT && ops[position] !== DELETE)) continue

    const before = isChanged[name] === 1 ? spaceAfter(lastChanges[name] ?? 0) : spaceAtStart(name, folder)
    const after = spaceAfter(position)
    isChanged[name] = 1
    lastChanges[name] = position

    tally.now.bytes += after.bytes - before.bytes
    tally.now.inodes += after.inodes - before.inodes
    tally.peak.bytes = Math.max(tally.peak.bytes, tally.now.bytes)
    tally.peak.inodes = Math.max(tally.peak.inodes, tally.now.inodes)
    tally.largest = Math.max(tally.largest, after.bytes)
  }

  return tallies.flatMap(({ peak, largest }, at): Growth | [] => {
    const pace = paceOf({ kind: 'uniform', min: 0, max: largest }, lanes / tallies.length)
    const others = isWhole ? 'together' : 'apart'
    return folders[at] === null ? [] : { uri: names.bases[at] ?? '', least: peak, most: peak, ...pace, others }
  })
}
