/** Writers tell the other agents and the submitter what the storage has acknowledged. */

import type { Topic } from '../../engine/channel.ts'
import { type Ledger, ledgerSchema } from './data.ts'

export const ledgerTopic: Topic<Ledger> = {
  name: 'ledger',
  schema: ledgerSchema,
  authorOf: ({ writer }) => writer,
  state: {
    keyOf: ({ run, writer }) => `${run} ${writer}`,
    serialOf: ({ serial }) => serial,
    inResult: ({ ledgers = [] }) => ledgers,
    keptAs: 'ledgers',
  },
}
