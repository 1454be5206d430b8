/** The messages with which an auditor asks another agent to read some objects too. */

import { z } from 'zod'
import { askingTopic } from '../../channel/asking.ts'
import { ledgerSchema } from './data.ts'

/** Characters of all bitmaps in one list: a message must stay small. It is enough for 1.2 million objects. */
export const BITS_CHARS_MAX = 200_000

const { run, writer, serial } = ledgerSchema.shape

/** Some objects of one ledger: `bits` has one bit for each of its objects, in base64. */
export const chosenSchema = z.object({ run, writer, serial, bits: z.string().max(BITS_CHARS_MAX) })

/** `wrong`: what has your own audit read wrong? `right`: which of my wrong objects have you read right? */
export const questionSchema = z.enum(['wrong', 'right'])

export const secondReadsTopic = askingTopic('second_reads', questionSchema, z.array(chosenSchema).max(10_000))
