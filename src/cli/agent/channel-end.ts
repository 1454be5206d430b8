/** An agent's part in failover tests: it exchanges ledgers with the other agents, and runs the commands of `during` that name it. */

import type { Decision, PeerId, StartDecision } from '../../barrier/mod.ts'
import type { Ledger, LedgerLink } from '../../io/mod.ts'
import { type AgentLedger, agentLedgerSchema } from '../control/feed.ts'
import { decodeReport } from '../results/analysis/stage-report.ts'

export class Ledgers implements LedgerLink {
  readonly id: string
  /** Gets every ledger, this agent's own too. */
  onLedger: (ledger: Ledger) => void = () => {}
  readonly #start: StartDecision
  readonly #publish: (message: AgentLedger) => void
  readonly #latest = new Map<string, Ledger>()
  readonly #listeners = new Set<(ledger: Ledger) => void>()
  /** The reports of the last barrier. Only integrity stages read them here. */
  #reports: readonly string[] = []

  constructor(start: StartDecision, publish: (message: AgentLedger) => void) {
    this.id = start.plan.uid
    this.#start = start
    this.#publish = publish
  }

  tell(ledger: Ledger): void {
    this.#publish({ uid: this.id, ledger })
    this.onLedger(ledger)
  }

  /** Call it with the progress of other agents. Ignores all but a member's own ledger. */
  receive(from: PeerId, data: unknown): void {
    const { uid, ledger } = agentLedgerSchema.safeParse(data).data ?? {}
    const sender = this.#start.members.find(({ peer }) => peer === from)
    if (uid === this.id && ledger !== undefined && ledger.writer === sender?.name) this.#hear(ledger)
  }

  note(decision: Decision): void {
    this.#reports = decision.kind === 'release' ? decision.reports.map(({ payload }) => payload) : []
  }

  listen(hear: (ledger: Ledger) => void): () => void {
    for (const ledger of this.#reports.flatMap(ledgersIn)) this.#hear(ledger)
    for (const ledger of this.#latest.values()) hear(ledger)
    this.#listeners.add(hear)
    return () => this.#listeners.delete(hear)
  }

  #hear(ledger: Ledger): void {
    const known = this.#latest.get(ledger.writer)
    if (known !== undefined && (ledger.sequence - known.sequence || ledger.serial - known.serial) <= 0) return
    this.#latest.set(ledger.writer, ledger)
    this.onLedger(ledger)
    for (const hear of this.#listeners) hear(ledger)
  }
}

function ledgersIn(payload: string): readonly Ledger[] {
  try {
    return decodeReport(payload).result.ledgers ?? []
  } catch {
    // The results say that this report is damaged.
    return []
  }
}
