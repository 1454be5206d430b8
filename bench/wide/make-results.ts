/**
 * Makes the result folder of a made-up long run of three agents, with a row for each second. Arguments: CHECKOUT OUT SECONDS SEED. It uses
 * the code of that checkout, so that the folder has its format. Prints the folder's path as JSON.
 */

import path from 'node:path'
import process from 'node:process'
import type * as Histories from '../../test/results/histories.ts'

const [checkout = '', out = '', seconds, seed] = process.argv.slice(2)
const { History }: typeof Histories = await import(path.join(checkout, 'test/results/histories.ts'))

const sketch = { seed: Number(seed), agents: 3, seconds: Number(seconds), intervalSeconds: 1, opsPerSecond: 2000 }
console.log(JSON.stringify(await new History({ ...sketch, shape: 'bursty' }).writeFolder(out, { keepsAll: true })))
