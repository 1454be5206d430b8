/** The process of a peer on the helper's own host. Its folder has its number and its log. */

import { open, readFile, realpath, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDecided } from '../../../../agent/control/plan-ends.ts'
import { orElse } from '../../../../shared/io-errors.ts'
import { KILLED_SIGNAL, REASON_FILE } from '../../../../shared/system/parent.ts'
import { eventsIn } from '../../peer-log.ts'
import { isGone, nullIfMissing } from './peer-files.ts'
import { type AnswerTo, type PlanEvent, planEventSchema } from './requests.ts'

/** After each signal, the process is looked at this often, and this far apart. */
const STOP_LOOKS = 50
const STOP_LOOK_MS = 100
const ABORT_LOOK_MS = 200

/** Each method throws if it can't find out what has become of the peer. */
export class PeerProcess {
  readonly #folder: string
  readonly #log: string
  readonly #isElsewhere: boolean

  /** `isElsewhere`: the peer ran on another machine, and Slurm says that its job has ended. It may still run, if that machine is cut off. */
  constructor(folder: string, isElsewhere: boolean) {
    this.#folder = folder
    this.#log = path.join(folder, 'log.jsonl')
    this.#isElsewhere = isElsewhere
  }

  async look(): Promise<AnswerTo<'look'>> {
    if (await isGone(this.#folder)) return { state: 'gone' }

    // The log comes second, because a peer writes its end before it exits.
    const pid = await this.#livingPid()
    const event = await lastPlanEvent(this.#log)
    const hasPlan = event?.status === ''
    if (event !== null && isDecided(event)) return { state: 'decided' }
    if (pid === null) return { state: 'ended', isPresumed: hasPlan && this.#isElsewhere }
    return hasPlan ? { state: 'working', pulse: await pulseOf(pid) } : { state: 'idle' }
  }

  async stop(): Promise<AnswerTo<'stop'>> {
    const pid = await this.#livingPid()
    if (pid === null) return (await this.look()).isPresumed ? 'presumed' : 'yes'

    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      send(pid, signal)
      for (let looks = 0; looks < STOP_LOOKS; looks++) {
        if (!send(pid, 0)) return 'yes'
        await sleep(STOP_LOOK_MS)
      }
    }
    return 'no'
  }

  /** Waits until the peer has ended or logged the group's decision, for at most `waitMs`. */
  async abort(reason: string, waitMs: number): Promise<AnswerTo<'abort'>> {
    const pid = await this.#livingPid()
    if (pid === null) return { isAlive: false, event: null }

    // A command that follows the run removes the folder as soon as the plan has ended. An open log can still be read then.
    await using log = await open(this.#log)
    // A full disk costs only the reason.
    await writeFile(path.join(this.#folder, REASON_FILE), reason).catch(() => {})
    send(pid, KILLED_SIGNAL)

    for (const end = performance.now() + waitMs; ; await sleep(ABORT_LOOK_MS)) {
      const isAlive = await this.#worksInFolder(pid)
      const event = await lastPlanEvent(`/proc/self/fd/${log.fd}`)
      if (!isAlive || (event !== null && isDecided(event)) || performance.now() >= end) return { isAlive, event }
    }
  }

  /** Null if the process has ended, or has never begun. */
  async #livingPid(): Promise<number | null> {
    if (await isGone(this.#folder)) return null
    const file = path.join(this.#folder, 'pid')
    const text = await readFile(file, 'utf8').catch(nullIfMissing)
    if (text === null) return null

    const [, pid, node] = /^(\d+)\n(.+)\n/.exec(text) ?? []
    if (pid === undefined) throw new Error(`${file} is damaged`)
    // The number means nothing on another host with the same home.
    if (node !== hostname() && !this.#isElsewhere) throw new Error(`the peer was started on ${node}`)
    return (await this.#worksInFolder(Number(pid))) ? Number(pid) : null
  }

  /** After a restart of the host, another program may have the peer's number, but not its folder. */
  async #worksInFolder(pid: number): Promise<boolean> {
    const cwd = await realpath(`/proc/${pid}/cwd`).catch(() => null)
    return cwd !== null && cwd === (await realpath(this.#folder).catch(nullIfMissing))
  }
}

/** A peer that was cut off may be accepted again after it has finished, so its last event counts. */
async function lastPlanEvent(log: string): Promise<PlanEvent | null> {
  const last = (await eventsIn(log, ['plan.accepted', 'run.finished']).catch(nullIfMissing))?.at(-1)
  return last === undefined ? null : planEventSchema.parse(last)
}

async function pulseOf(pid: number): Promise<number | undefined> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '')
  return Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1]) || undefined
}

/** False if the process doesn't exist. */
function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  return orElse(() => process.kill(pid, signal), false)
}
