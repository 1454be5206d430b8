/** Writers tell the other agents and the submitter what the storage has acknowledged, and auditors what a cleanup may remove. */

import { z } from 'zod'
import type { Topic } from '../../channel/topic.ts'
import type { Data } from '../../results/result-values.ts'
import { agentOfWriter } from '../../writers.ts'
import { type Ledger, ledgerSchema } from './data.ts'

export const ledgerTopic: Topic<Ledger> = {
  name: 'ledger',
  schema: ledgerSchema,
  authorOf: ({ writer }) => agentOfWriter(writer),
  state: {
    keyOf: ({ run, writer }) => `${run} ${writer}`,
    serialOf: ({ serial }) => serial,
    inResult: ({ ledgers = [] }) => ledgers,
    thinned: withoutTimes,
    keptAs: 'ledgers',
  },
}

/** The times of single writes are most of a last ledger. Without them, a loss is only dated to its run. */
function withoutTimes(ledger: Ledger): Ledger {
  const { marks, lanes, ...rest } = ledger
  return marks === undefined ? ledger : { ...rest, lanes: lanes.map((lane) => ({ ...lane, ages: [] })) }
}

/** Names in one message. It is enough for all objects of a writer with the default settings. */
export const EVIDENCE_MAX = 2000

const { run, writer, serial, damaged } = ledgerSchema.shape

/** The outcome of one agent's audits of one run. Its next process needs it after a restart, and `verify` after a cleanup. */
const checkedSchema = z.object({
  run,
  agent: writer,
  /** The sequence of the iteration that sent it, so that it also rises across restarts. */
  serial,
  /** A cleanup removes the objects of these writers, except for the evidence. */
  writers: z.array(writer).max(10_000),
  evidence: z.array(damaged.element).max(EVIDENCE_MAX),
  /** Agents that were lost before they could write. Missing if there are none. */
  idle: z.array(writer).max(10_000).exactOptional(),
  /** There is more evidence than the list has room for. */
  isCut: z.boolean(),
  /** This agent's cleanup has begun. */
  isRemoved: z.boolean(),
})
export type CheckedNote = Data<typeof checkedSchema>

export const checkedTopic: Topic<CheckedNote> = {
  name: 'checked',
  schema: checkedSchema,
  authorOf: ({ agent }) => agent,
  state: {
    keyOf: ({ run, agent }) => `${run} ${agent}`,
    serialOf: ({ serial }) => serial,
    keptAs: 'checked',
    isRare: true,
  },
}
