/** Compares the figures of `paceline run` with a storage whose times are known. See bench/calibration/README.md. */

import { existsSync, mkdirSync } from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { CASES } from './cases.ts'
import { type Outcome, verdictOf } from './comparison.ts'
import { detailsOf, markdownOf } from './print.ts'
import { type Case, nameOf, runCase, type Settings } from './run.ts'
import { warmUpBucket } from './storage/bucket.ts'

const USAGE = `Usage: npm run bench -- calibration [FLAG...]

  --only PATTERN  only the cases whose name matches this regular expression
  --list          print the names of the cases, and run none
  --checkout DIR  measure the Paceline in this folder
  --out DIR       keep the result folders and the storage's logs there`

function readFlags(): { cases: Case[]; settings: Settings } {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: '' },
      list: { type: 'boolean' },
      help: { type: 'boolean' },
      checkout: { type: 'string', default: path.resolve(import.meta.dirname, '../..') },
      out: { type: 'string' },
    },
  })
  const cases = CASES.filter((one) => new RegExp(values.only, 'i').test(nameOf(one)))
  if (cases.length === 0) throw new Error(`No case matches "${values.only}".`)
  if (values.help || values.list) {
    console.log(values.help ? USAGE : cases.map(nameOf).join('\n'))
    process.exit(0)
  }

  const checkout = path.resolve(values.checkout)
  if (!existsSync(path.join(checkout, 'bin/paceline.js'))) throw new Error(`${checkout} has no bin/paceline.js.`)
  const out = values.out === undefined ? undefined : path.resolve(values.out)
  if (out !== undefined) mkdirSync(out, { recursive: true })
  return { cases, settings: { checkout, out } }
}

/** Returns whether all cases are within their tolerances. */
async function calibrate(cases: readonly Case[], settings: Settings): Promise<boolean> {
  // The running case must still unmount its folder.
  const stop = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort())
  process.stdout.on('error', () => stop.abort())

  await warmUpBucket()
  const outcomes: Outcome[] = []
  for (const one of cases) {
    if (stop.signal.aborted) break
    console.log(nameOf(one))
    const outcome = await runCase(one, { ...settings, signal: stop.signal })
    console.log(`${detailsOf(outcome)}\n`)
    outcomes.push(outcome)
  }

  const within = outcomes.filter((outcome) => verdictOf(outcome) === 'within').length
  const machine = `${os.availableParallelism()} cores of ${os.cpus()[0]?.model}, ${os.type()} ${os.release().split('-')[0]}, Node ${process.versions.node}`
  console.log(`${markdownOf(outcomes)}\n`)
  console.log(
    `${within} of ${cases.length} cases are within the tolerances. They took ${Math.round(process.uptime())} s on ${machine}.`,
  )
  return within === cases.length
}

let chosen: ReturnType<typeof readFlags>
try {
  chosen = readFlags()
} catch (error) {
  console.error(`${(error as Error).message}\n\n${USAGE}`)
  process.exit(2)
}
process.exitCode = (await calibrate(chosen.cases, chosen.settings)) ? 0 : 1
