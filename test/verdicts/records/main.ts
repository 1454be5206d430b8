/** npm run lab -- records: makes contracts, and compares each acceptance record with the truth. Exit code 1: one is wrong. */

import { parseArgs } from 'node:util'
import { recordInTerminal, shownRecord } from '../../../src/report/mod.ts'
import { mistakeAboutCaches } from './caches.ts'
import { contractOf } from './contract.ts'
import { mistakeInClaim } from './judge-claim.ts'
import { recordOfContract } from './reports.ts'
import { mistakeIn } from './truth.ts'

const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '3000' },
    from: { type: 'string', default: '1' },
    // Only this one, with its record.
    seed: { type: 'string' },
    // Ends at the first wrong record.
    bail: { type: 'boolean', default: false },
  },
})
const say = (line: string): boolean => process.stdout.write(`${line}\n`)

const from = Number(values.seed ?? values.from)
const runs = values.seed === undefined ? Number(values.runs) : 1
if (![from, runs].every(Number.isSafeInteger)) throw new Error('--runs, --from and --seed must be whole numbers')

const total = { all: 0, accepted: 0, wrong: 0 }
while (total.all < runs && !(values.bail && total.wrong > 0)) {
  const contract = contractOf(from + total.all++)
  const record = recordOfContract(contract)
  if (values.seed !== undefined) say(recordInTerminal(shownRecord(record)))
  if (record.isAccepted) total.accepted++

  for (const other of [mistakeInClaim(contract.seed), mistakeAboutCaches(contract.seed)]) {
    if (other === null) continue

    total.wrong++
    say(`WRONG seed=${contract.seed} ${other}`)
  }

  const mistake = mistakeIn(record, contract)
  if (mistake === null) continue

  total.wrong++
  say(`WRONG seed=${contract.seed} ${mistake}. ${JSON.stringify(contract)}`)
}

say(`${total.all} contracts from seed ${from}: ${total.accepted} accepted, ${total.wrong} wrong`)
if (total.wrong > 0) say('Replay one with: npm run lab -- records --seed SEED')
process.exitCode = total.wrong === 0 ? 0 : 1
