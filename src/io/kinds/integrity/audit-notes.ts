/** Auditors tell the others and the submitter what they find wrong, so that `verify` knows it even if the object is right by then. */

import { type AuditNote, auditTopic, type wrongSchema } from '../../../work/kinds/integrity/audit-topic.ts'
import { DAMAGED_MAX, EXAMPLES_MAX, type Finding } from '../../../work/kinds/integrity/data.ts'
import type { Data } from '../../../work/results/result-values.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import type { Clock } from '../../system/clock.ts'

/** Findings that come within this time travel together, ms. */
const GATHER_MS = 5
export type WrongObject = Data<typeof wrongSchema>

/**
 * Collects the objects that an audit finds wrong, and sends them to the other agents and the submitter. It sends nothing while all is
 * right.
 */
export class AuditNotes {
  readonly #channel: Pick<Channel, 'send'>
  readonly #clock: Clock
  readonly #author: Pick<AuditNote, 'run' | 'agent'>
  readonly #found = new Map<string, { readonly wrong: WrongObject; readonly finding: Finding }>()
  #serial = 0
  #isTold = true

  constructor(channel: Pick<Channel, 'send'>, clock: Clock, author: Pick<AuditNote, 'run' | 'agent'>) {
    this.#channel = channel
    this.#clock = clock
    this.#author = author
  }

  /**
   * Adds a finding, which is sent within GATHER_MS. It replaces an earlier one about the same object. Stale and unchecked objects are
   * ignored.
   */
  add(run: string, name: string, finding: Finding): void {
    const [key, { kind }] = [`${run} ${name}`, finding]
    if (kind === 'stale' || kind === 'unchecked') return
    if (this.#found.size >= DAMAGED_MAX && !this.#found.has(key)) return
    this.#found.set(key, { wrong: { run, name, kind }, finding })
    if (this.#isTold) void this.#clock.sleep(GATHER_MS).then(() => this.tell())
    this.#isTold = false
  }

  /** Sends all findings at once, if any is new. */
  tell(): void {
    if (this.#isTold) return
    this.#isTold = true
    const found = [...this.#found.values()]
    this.#channel.send(auditTopic, {
      ...{ ...this.#author, serial: ++this.#serial },
      wrong: found.map(({ wrong }) => wrong),
      examples: found.slice(0, EXAMPLES_MAX).map(({ finding }) => finding),
    })
  }
}
