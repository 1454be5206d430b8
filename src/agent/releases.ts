/** Keeps what each release says about the work of its stage, until the engine's inventory takes it. */

import { isFinal, type Member, type ReleaseDecision, type StartDecision } from '../barrier/mod.ts'
import type { ReleasedStage } from '../io/mod.ts'
import { decodeReport, ifReadable, receiptIn } from '../results/reports/stage-report.ts'

interface Release extends Pick<ReleasedStage, 'receipts' | 'lostTotals' | 'late'> {
  /** Those that began the stage. */
  readonly members: readonly Member[]
}

/**
 * Keeps what each released barrier says about its stage until the inventory takes it: who began the stage, who was late, and the receipts
 * for the agents' work.
 */
export class Releases {
  readonly #bySequence = new Map<number, Release>()
  #members: readonly Member[]

  constructor({ members }: StartDecision) {
    this.#members = members
  }

  /** Records the release of a stage. `next`: the members of the next stage. */
  note({ sequence, members, ready, reports }: ReleaseDecision, next: readonly Member[] = members): void {
    // A host that is lost may take writes with it that it has reported, so its work counts as unfinished.
    const names = new Set(members.map(({ name }) => name))
    const finals = reports.filter((report) => report.sequence === sequence && isFinal(report))
    const receipts = finals.flatMap((report) => {
      const receipt = names.has(report.name) && receiptIn(report.payload)
      return receipt ? [[report.name, receipt] as const] : []
    })

    const ofLost = reports.filter((report) => report.sequence === sequence && !names.has(report.name))
    const totals = ofLost.flatMap(({ name, payload }) => {
      const told = ifReadable(decodeReport, payload)?.result.forInventory?.totals
      return told ? [[name, told] as const] : []
    })

    const done = new Set([...ready, ...finals.map(({ peer }) => peer)])
    const late = members.filter(({ peer }) => !done.has(peer)).map(({ name }) => name)
    this.#bySequence.set(sequence, {
      members: this.#members,
      receipts: new Map(receipts),
      lostTotals: new Map(totals),
      late,
    })
    this.#members = next
  }

  /** Returns the release of a stage, and forgets it. Undefined while the barrier is open. */
  take(sequence: number): Release | undefined {
    const release = this.#bySequence.get(sequence)
    this.#bySequence.delete(sequence)
    return release
  }
}
