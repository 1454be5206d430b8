/**
 * From the validation until the plan ends, small files beside the prepared objects say which run they belong to. Other runs find the one
 * of the first agent, and leave the objects alone. An agent that doesn't find the file of any other agent has another storage.
 */

import { lstatSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type FileHandle, open, rm, stat } from 'node:fs/promises'
import { collectionsIn } from '../shared/collections.ts'
import { resolvePath } from '../shared/containment.ts'
import { codeOf, IoError } from '../shared/errors.ts'
import { hashHex } from '../shared/random.ts'
import { seatAmong } from '../shared/shares.ts'
import type { StageContext, StageWork } from '../shared/types.ts'
import { asFolder, isLocal, parseUri } from '../shared/uri.ts'
import type { Folders } from '../stores/folders.ts'
import { now, sleep } from '../system/clock.ts'

const NAME = '.paceline-in-use'
/** How often a run shows that it is alive. */
const RENEW_MS = 2000
/** A run that hasn't done so for this long was killed. */
const SILENT_MS = 7000
/** Time for another agent to create its file, and for the storage to show it. */
const FOUND_MS = 12_000
const LOOK_MS = 100
/** A storage that hangs doesn't keep a plan from ending. */
const RELEASE_MS = 2000

interface Claim {
  readonly file: string
  readonly handle: FileHandle
  readonly isRenewed: boolean
}

export class Claims {
  readonly #held: Claim[] = []
  /** Folders in which the agents have files, and whether this agent may have to take over that of the first one. */
  readonly #places: { readonly place: string; readonly sharers: readonly string[] | undefined; isDeputy: boolean }[] =
    []
  #timer: NodeJS.Timeout | undefined
  #isRenewing = false

  /** `works`: the stages of the plan. Throws IoError IN_USE or NOT_SHARED. */
  async make(works: readonly StageWork[], context: StageContext, folders: Folders, signal: AbortSignal): Promise<void> {
    const seen = new Set<string>()
    const readsOfOthers = works.some(
      (work) =>
        'ops' in work &&
        work.checkpoint === undefined &&
        (work.pathSelection !== 'exclusive' || work.isEpoch === true) &&
        work.ops.some(({ op }) => op !== 'put'),
    )
    const prepares = works.filter((work) => work.type === 'prepare')
    const checkpoints = works.filter((work) => 'ops' in work).filter((work) => work.checkpoint !== undefined)
    for (const work of [...prepares, ...checkpoints]) {
      const checkpoint = 'checkpoint' in work ? work.checkpoint : undefined
      const sets =
        work.type === 'prepare'
          ? collectionsIn(work, context)
          : work.ops.map(({ uris }) => ({ logicalBases: uris, sharers: checkpoint?.sharers }))
      const isOwn = work.sharing === 'isolated'
      const name = isOwn ? markOf(context.agent) : NAME
      for (const { logicalBases, sharers } of sets) {
        const [base = ''] = logicalBases
        const { scheme, path: folder } = parseUri(base)
        if (!isLocal(scheme) || seen.has(folder)) continue
        seen.add(folder)
        const through = folders.hold(folder, true).prefix
        const place = asFolder(resolvePath(folder))
        const { agentIndex, agents } = seatAmong(sharers, context)
        this.#places.push({ place, sharers, isDeputy: checkpoint === undefined && !isOwn && agentIndex > 0 })
        // The parts of a checkpoint have their run in their names, so other runs leave them alone.
        if (checkpoint === undefined) {
          await untilFree(through + name, base, context.run, signal)
          if (isOwn || agentIndex === 0) await this.#hold(through, place, name, context.run, true)
        }
        if (isOwn || agents === 1 || (!readsOfOthers && checkpoint === undefined)) continue
        await this.#hold(through, place, markOf(context.agent), context.run, false)
        const others = (sharers ?? context.agents).filter((agent) => agent !== context.agent)
        await findAny(others, through, base, context, signal)
      }
    }
  }

  /** Call for each stage. Removes the files of lost agents, and keeps other runs away in place of the first one. */
  async inherit(context: StageContext): Promise<void> {
    const { run, heirOf = [] } = context
    for (const one of this.#places) {
      const { place, sharers } = one
      for (const file of heirOf.map((agent) => place + markOf(agent))) {
        if (ownerOf(file)?.run === run) await rm(file, { force: true })
      }
      if (!one.isDeputy || seatAmong(sharers, context).agentIndex > 0) continue
      one.isDeputy = false
      if (ownerOf(place + NAME)?.run === run) await this.#hold(place, place, NAME, run, true)
    }
  }

  /** `through`: the open folder; `place`: its path. */
  async #hold(through: string, place: string, name: string, run: string, isRenewed: boolean): Promise<void> {
    rmSync(through + name, { force: true })
    const handle = await open(through + name, 'wx')
    this.#held.push({ file: place + name, handle, isRenewed })
    await handle.writeFile(run)
    this.#timer ??= setInterval(() => void this.#renew(), RENEW_MS).unref()
  }

  async #renew(): Promise<void> {
    if (this.#isRenewing) return
    this.#isRenewing = true
    const at = new Date()
    const renewed = this.#held.filter(({ isRenewed }) => isRenewed)
    await Promise.allSettled(renewed.map(({ handle }) => handle.utimes(at, at)))
    this.#isRenewing = false
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    const inTime = new AbortController()
    const released = Promise.allSettled(this.#held.splice(0).map(release))
    await Promise.race([released, sleep(RELEASE_MS, inTime.signal).catch(() => {})])
    inTime.abort()
  }
}

/** A command of the plan may have put another folder there. */
async function release({ file, handle }: Claim): Promise<void> {
  try {
    const [own, there] = await Promise.all([handle.stat(), stat(file)])
    if (own.ino === there.ino && own.dev === there.dev) await rm(file)
  } finally {
    await handle.close()
  }
}

interface Owner {
  readonly run: string
  readonly renewedAt: number
}

/** Null if there is no such file. */
function ownerOf(file: string): Owner | null {
  try {
    const stats = lstatSync(file)
    if (!stats.isFile()) return null
    return { run: /^[\w.-]*/.exec(readFileSync(file, 'utf8'))?.[0] ?? '', renewedAt: stats.mtimeMs }
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return null
    throw error
  }
}

async function untilFree(file: string, base: string, run: string, signal: AbortSignal): Promise<void> {
  const giveUpAt = now() + SILENT_MS
  const first = ownerOf(file)
  for (let owner = first; owner !== null && owner.run !== run && now() < giveUpAt; owner = ownerOf(file)) {
    if (owner.renewedAt !== first?.renewedAt) {
      const what = `Run ${owner.run} is using the objects in ${base}`
      throw new IoError('IN_USE', `${what}. Wait until it ends, or use another target`)
    }
    await sleep(LOOK_MS, signal)
  }
}

/** The file with which an agent shows the others that it has the same storage. */
const markOf = (agent: string): string => `${NAME}-${hashHex(agent)}`

/** One of the others is enough: some may be lost. */
async function findAny(
  others: readonly string[],
  through: string,
  base: string,
  { run, agent }: StageContext,
  signal: AbortSignal,
): Promise<void> {
  const giveUpAt = now() + FOUND_MS
  while (!others.some((other) => ownerOf(through + markOf(other))?.run === run)) {
    if (now() > giveUpAt) {
      const what = `${agent} doesn't find the files of the other agents in ${base}`
      const advice = 'If each host has its own storage, add "distributed: { shared_filesystem: false }" to the plan'
      throw new IoError('NOT_SHARED', `${what}. ${advice}`)
    }
    // After a change of its own, a network file system looks at the folder again.
    const look = `${through}${markOf(agent)}-look`
    writeFileSync(look, '')
    rmSync(look)
    await sleep(LOOK_MS, signal)
  }
}
