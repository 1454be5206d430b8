/** The start of a command, and the forms of Paceline where they can differ. */

import { commandJob, oneBlock } from '../jobs.ts'
import { fioCommand, programJob } from '../peers.ts'
import { besideOther, inForm, type Row } from '../row.ts'
import * as buckets from './buckets.ts'
import * as files from './files.ts'

const REPEATS = 5
/** A start may take this share of the other version's time. */
const TIME_MAX = 0.75
/** The executable may take this many times the checkout's CPU time. */
const EXECUTABLE_CPU_MAX = 1.15

const START = commandJob('start: one block', oneBlock, { repeats: REPEATS })
const FROM_PACKAGE = inForm('package', START)
const BESIDE_OTHER = besideOther(START, { per: 'second', budget: 1 / TIME_MAX })
const FIO = programJob(
  { name: 'fio', unit: 'commands', needs: 'fio', repeats: REPEATS },
  (site) => [fioCommand(site, '--size=4k')],
  () => 1,
)

export const STARTS: readonly Row[] = [
  { job: START, yardstick: FIO, per: 'second' },
  BESIDE_OTHER,
  { ...BESIDE_OTHER, job: FROM_PACKAGE },
  { job: FROM_PACKAGE, yardstick: START },
  { job: inForm('executable', START), yardstick: START, budget: 1 / EXECUTABLE_CPU_MAX },
  { job: inForm('Deno', START), yardstick: START },
  {
    job: commandJob('start: three agents', (site) => [...oneBlock(site), '--agents', '3'], { repeats: 2 }),
    yardstick: START,
  },
  ...[files.GET, buckets.GET].flatMap((job) =>
    (['package', 'executable', 'Deno'] as const).map((form) => ({ job: inForm(form, job), yardstick: job })),
  ),
]
