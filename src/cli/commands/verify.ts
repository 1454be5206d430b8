/** `paceline verify`: checks again that the storage has what a run wrote. It only reads, and needs no peers. */

import path from 'node:path'
import { uriFault } from '../../io/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { setEnvironment } from '../arguments/env-file.ts'
import { verifyRun } from '../kinds/mod.ts'
import { asFolder } from '../language/storage.ts'
import { VERDICTS } from '../model/mod.ts'
import { parsePlan } from '../plan/mod.ts'
import { readText } from '../results/folder/reader.ts'
import { readDecisions, readHeard } from '../results/mod.ts'
import { PacelineError } from '../shared/errors.ts'
import { paint, wantsColor } from '../shared/paint.ts'
import { printable } from '../shared/width.ts'
import { printJson } from '../terminal/json.ts'

export async function verifyResults(command: Options<'verify'>): Promise<number> {
  const { dir, endpoint } = command
  const target = command.target === null ? null : uriOf(command.target)
  const fault = target === null ? null : uriFault(target)
  if (fault !== null) throw new PacelineError('USAGE', `--target: ${fault}`, { exitCode: 2 })
  if (command.envFile !== null) await setEnvironment(command.envFile)
  const plan = parsePlan(await readText(path.join(dir, 'plan.yaml'), null), path.join(dir, 'plan.yaml'))
  const { statesOf } = await readHeard(dir)
  const run = { dir, iterations: plan.stages, decisions: await readDecisions(dir), statesOf }
  const { verdict, words, checks, stages, lines } = await verifyRun(run, { target, endpoint, patienceMs: command.wait })
  const { exit, mark } = VERDICTS[verdict]
  if (command.json) printJson({ verdict, exit, stages, checks })
  else {
    const hasColor = wantsColor(process.stdout.isTTY === true, process.env)
    const last = paint(exit !== 0 ? 'red' : verdict === 'passed' ? 'green' : 'yellow', `${mark} ${words}`, hasColor)
    process.stdout.write(`${[...lines.map(printable), last].join('\n')}\n`)
  }
  return exit
}

function uriOf(target: string): string {
  return asFolder(target.includes('://') ? target : `file://${path.resolve(target)}`)
}
