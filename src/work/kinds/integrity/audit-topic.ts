/** The message in which an auditor says what it has found wrong so far. */

import { z } from 'zod'
import type { Topic } from '../../channel/topic.ts'
import type { Data } from '../../results/result-values.ts'
import { agentOfWriter } from '../../writers.ts'
import { DAMAGED_MAX, ledgerSchema } from './data.ts'

const { run, writer, serial, damaged, examples } = ledgerSchema.shape
export const wrongSchema = z.object({ run, name: damaged.element, kind: z.enum(['lost', 'corrupt', 'diverged']) })

/** `agent` is named as a writer. `run` is the one that is audited. Wrong objects may also be of earlier runs. */
const noteSchema = z.object({ run, agent: writer, serial, wrong: z.array(wrongSchema).max(DAMAGED_MAX), examples })
export type AuditNote = Data<typeof noteSchema>

export const auditTopic: Topic<AuditNote> = {
  name: 'audit',
  schema: noteSchema,
  authorOf: (note) => agentOfWriter(note.agent),
  state: {
    keyOf: (note) => `${note.run} ${note.agent}`,
    serialOf: (note) => note.serial,
    keptAs: 'audits',
    isRare: true,
  },
}
