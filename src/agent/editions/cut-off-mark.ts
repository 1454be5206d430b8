/**
 * To the other agents, a process that is cut off and killed later looks like a power cut. Only its own host can know that it worked on.
 * So it keeps an empty file there while it has no leader in a plan, for a successor that has its address but not its result folder.
 */

import { mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Mesh } from '../../mesh/mod.ts'
import { sha256 } from '../../shared/sha256.ts'

/** Most elections are over sooner, and touch no file, ms. */
const ELECTION_MS = 250

/**
 * Keeps an empty file on this host while this process has no leader in a plan. The file tells a successor that the process was cut off, and
 * may have worked on.
 */
export class CutOffMark {
  /** A former process of this agent has left it. */
  readonly wasLeft: boolean
  readonly #file: string
  #isSet: boolean
  #changed: Promise<unknown> = Promise.resolve()

  private constructor(file: string, wasLeft: boolean) {
    this.#file = file
    this.wasLeft = wasLeft
    this.#isSet = wasLeft
  }

  /**
   * Looks in `folder` for the mark of a former process. Rejects if no mark can be made there, because a missing one proves nothing then.
   */
  static async open(folder: string, runId: string, agent: string): Promise<CutOffMark> {
    const key = sha256(`${runId}\n${agent}`).slice(0, 32)
    const file = path.join(folder, `cut-off-${key}`)
    const isNew = await create(file)
    if (isNew) await rm(file, { force: true })
    return new CutOffMark(file, !isNew)
  }

  /** Creates the file whenever the mesh stays without a leader, and removes it when there is a leader again. */
  follow(mesh: Pick<Mesh, 'onEvent' | 'status'>, onError: (error: unknown) => void): void {
    const look = (): void => {
      const { plan, leaderless } = mesh.status()
      const isCutOff = leaderless !== null
      // After it has given up the plan, the others may still wait for its successor.
      if (plan === null || isCutOff === this.#isSet) return

      this.#isSet = isCutOff
      const change = (): Promise<unknown> => (isCutOff ? create(this.#file) : rm(this.#file, { force: true }))
      this.#changed = this.#changed.then(change).catch(onError)
    }

    mesh.onEvent(({ type }) => {
      if (type === 'leader_lost') setTimeout(look, ELECTION_MS).unref()
      if (type === 'leader_elected' || type === 'plan_started') look()
    })
  }
}

/** False if it is already there. */
async function create(file: string): Promise<boolean> {
  await mkdir(path.dirname(file), { mode: 0o700 }).catch(unlessThere)
  return await writeFile(file, '', { flag: 'wx', mode: 0o600 }).then(() => true, unlessThere)
}

function unlessThere(error: NodeJS.ErrnoException): false {
  if (error.code !== 'EEXIST') throw error
  return false
}
