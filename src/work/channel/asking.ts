/** The messages with which one agent asks another one a question, and gets its answer. */

import { z } from 'zod'
import type { Topic } from './topic.ts'

/** A question without a body is a ping. Any note answers that, and an answer without a body says that no such question is open. */
export interface Note<Question, Answer> {
  readonly scope: string
  readonly questions: { readonly id: number; readonly body?: Question }[]
  readonly answers: { readonly id: number; readonly body?: Answer }[]
}

/** Makes a channel topic whose messages carry questions and their answers, with these schemas for the two bodies. */
export function askingTopic<Q, A>(name: string, question: z.ZodType<Q>, answer: z.ZodType<A>): Topic<Note<Q, A>> {
  const listOf = <Body>(body: z.ZodType<Body>) =>
    z.array(z.object({ id: z.int(), body: body.exactOptional() })).max(2000)
  return { name, schema: z.object({ scope: z.string().max(64), questions: listOf(question), answers: listOf(answer) }) }
}
