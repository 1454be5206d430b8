/** Every message fits the schema. Real peers drop one that doesn't, which to the simulator would look like a good one. */

import { z } from 'zod'
import { type Message, schemas } from '../../../src/barrier/mod.ts'
import { violated } from '../failure.ts'
import type { Proc } from '../proc.ts'

const schema = z.compile(schemas.message)

export class WireRule {
  /** A message to many peers is checked once. */
  #last: Message | null = null

  said(proc: Proc, message: Message): void {
    if (message === this.#last) return
    this.#last = message
    const issue = schema.safeParse(message).error?.issues[0]
    if (issue === undefined) return
    violated('schema', `${proc.member.peer} sends a ${message.type} with ${issue.path.join('.')}: ${issue.message}`)
  }
}
