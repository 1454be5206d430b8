/** `--http` of a command that follows a plan: it serves the live view and the metrics itself, wherever the agents run. */

import type { CommandPages, HttpServer } from '../../agent/live/mod.ts'
import { splitHostPort } from '../../mesh/host-port.ts'
import type { Mesh } from '../../mesh/mod.ts'
import { describedOutline, type Plan } from '../../plan/mod.ts'
import { withMachines } from '../../report/mod.ts'
import { type ResultFolder, type RunSummary, readResults } from '../../results/mod.ts'
import { untilAborted } from '../../shared/system/at-most.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import { ownVersion } from '../../shared/system/version.ts'
import type { Options } from '../arguments/command-table.ts'
import { whyOf } from '../session/last-lines.ts'
import type { Outcome } from '../session/outcome.ts'
import type { Watcher } from '../session/session-options.ts'
import { say } from '../terminal/say.ts'
import { CounterFile } from './counter-file.ts'

type Flags = Pick<Options<'run'>, 'http' | 'httpTokenFile' | 'linger'>
type LiveModule = typeof import('../../agent/live/mod.ts')

interface Run {
  readonly runId: string
  /** The run goes on without this command, so another one may attach to it. */
  readonly isAttachable: boolean
}

interface Followed {
  readonly mesh: Mesh
  readonly plan: Plan
  readonly names?: readonly string[]
  readonly isAttached: boolean
}

/** If readers keep the command alive for this long after its plan, it says how to close the live view. */
const LINGER_TOLD_MS = 3000

/** Starts the web server; null without `--http`. Call it before any agent starts: it throws if the address or the token can't be used. */
export async function startLiveView(flags: Flags, run: Run): Promise<LiveView | null> {
  const at = splitHostPort(flags.http ?? '')
  if (at === null) return null

  const live = await import('../../agent/live/mod.ts')
  const server = await live.startHttp({ ...at, tokenFile: flags.httpTokenFile })
  const counters = run.isAttachable ? await CounterFile.read(run.runId) : null
  return new LiveView({ live, server, counters, runId: run.runId, lingerMs: flags.linger })
}

async function readForPage(dir: string): Promise<ResultFolder> {
  return await withMachines(dir, await readResults(dir))
}

interface Parts {
  readonly live: LiveModule
  readonly server: HttpServer
  /** Keeps the counters of the metrics for a command that attaches later. Null if none can. */
  readonly counters: CounterFile | null
  readonly runId: string
  readonly lingerMs: number | null
}

export class LiveView {
  readonly #parts: Parts
  /** Null until there is a plan or a result to show. */
  #pages: CommandPages | null = null
  #hasWarned = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** Opens the pages, which have answered 503 so far. The session feeds them through the returned watcher. */
  follow({ mesh, plan, names = [], isAttached }: Followed): Watcher {
    const pages = this.#open(mesh, names, isAttached)
    return {
      take: (document, from) =>
        this.#safely(() => {
          pages.take(document, from)
          if (document.type !== 'decision' || document.decision.kind !== 'start') return
          pages.outline(document.decision.plan, describedOutline(plan, document.decision.members))
        }),
      takeServerRow: (row) => this.#safely(() => pages.machines.servers.add(row)),
      takeServerGap: (gap) => this.#safely(() => pages.machines.addGap(gap)),
      overruled: (sequence) => this.#safely(() => pages.overruled(sequence)),
    }
  }

  /** Shows the results, and waits while somebody may still read them, or until `stop`. */
  async linger(end: Outcome, stop: AbortSignal): Promise<void> {
    const { status, summary } = end
    if (summary === null && end.is !== 'goes_on') this.#pages?.failed(`${whyOf(end)}.`)
    if (end.is === 'goes_on' || status === 'interrupted') return
    await this.#parts.counters?.remove()
    if (summary === null) return

    const readersGone = this.#showEnd(end, summary).then((pages) => pages?.unread(this.#parts.lingerMs))
    using _hint = setTimeout(() => say('The live view stays open. Press Ctrl-C to close it.'), LINGER_TOLD_MS)
    await untilAborted(stop, readersGone)
  }

  /** Shows the error with which the command ends, if its plan never started. */
  failed(error: unknown): void {
    this.#pages?.failed(describeFailure(error).message)
  }

  /** Puts the results on the pages, and returns those. Null if there is nothing to show. */
  async #showEnd({ results }: Outcome, summary: RunSummary): Promise<CommandPages | null> {
    const reading = results?.isWhole ? readForPage(results.dir) : Promise.resolve(null)
    const folder = await reading.catch((error: unknown) => void this.#warn(error))
    const { status } = summary

    this.#safely(() => {
      if (folder) {
        // No pages are open if the plan had ended before this command attached.
        const pages = this.#pages ?? this.#open(null, [], false)
        pages.conclude(folder)
      } else if (status !== 'running') this.#pages?.finished({ ...summary, status })
      if (results !== null) this.#pages?.wroteResults(results.dir)
    })
    return this.#pages
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#pages?.close()
    await this.#parts.server.close()
  }

  #open(mesh: Mesh | null, names: readonly string[], isAttached: boolean): CommandPages {
    const { live, server, counters: store, runId } = this.#parts
    const onDefect = (error: unknown): void => this.#warn(error)
    const options = { mesh, names, isAttached, store, runId, version: ownVersion(), onDefect }
    this.#pages = new live.CommandPages(server, options)
    say(`live view: ${server.madeUpToken === null ? server.url : `${server.url}/?token=${server.madeUpToken}`}`)
    return this.#pages
  }

  /** A fault of the pages must not cost the run. */
  #safely(act: () => void): void {
    try {
      act()
    } catch (error) {
      this.#warn(error)
    }
  }

  #warn(error: unknown): void {
    if (!this.#hasWarned)
      say(`warning: the live view and the metrics may be incomplete: ${describeFailure(error).message}`)
    this.#hasWarned = true
  }
}
