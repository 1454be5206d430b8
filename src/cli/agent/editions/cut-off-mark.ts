/**
 * To the other agents, a process that is cut off and killed later looks like a power cut. Only its own host can know that it worked on.
 * So it keeps an empty file there while it has no leader in a plan, for a successor that has its address but not its result folder.
 */

import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Mesh } from '../../../mesh/mod.ts'

/** Most elections are over sooner, and touch no file, ms. */
const ELECTION_MS = 250

export class CutOffMark {
  /** A former process of this agent has left it. */
  readonly wasLeft: boolean
  readonly #file: string
  #isSet: boolean
  #changed: Promise<void> = Promise.resolve()

  constructor(folder: string, runId: string, agent: string) {
    const key = createHash('sha256').update(`${runId}\n${agent}`).digest('hex').slice(0, 32)
    this.#file = path.join(folder, `cut-off-${key}`)
    this.wasLeft = existsSync(this.#file)
    this.#isSet = this.wasLeft
  }

  follow(mesh: Pick<Mesh, 'onEvent' | 'status'>, onError: (error: unknown) => void): void {
    const look = (): void => {
      const { plan, leaderless } = mesh.status()
      const isCutOff = leaderless !== null
      // After it has given up the plan, the others may still wait for its successor.
      if (plan === null || isCutOff === this.#isSet) return

      this.#isSet = isCutOff
      const change = (): Promise<void> => (isCutOff ? this.#create() : rm(this.#file, { force: true }))
      this.#changed = this.#changed.then(change).catch(onError)
    }

    mesh.onEvent(({ type }) => {
      if (type === 'leader_lost') setTimeout(look, ELECTION_MS).unref()
      if (type === 'leader_elected' || type === 'plan_started') look()
    })
  }

  async #create(): Promise<void> {
    await mkdir(path.dirname(this.#file), { mode: 0o700 }).catch(unlessThere)
    await writeFile(this.#file, '', { flag: 'wx', mode: 0o600 }).catch(unlessThere)
  }
}

function unlessThere(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EEXIST') throw error
}
