/** `paceline replay`: runs a plan that repeats an operation log. */

import { existsSync } from 'node:fs'
import path from 'node:path'
import { isKvTrace } from '../../io/mod.ts'
import { isNamedLikeTrace, planOfLog } from '../../plan/mod.ts'
import { usageError } from '../../shared/errors.ts'
import { shellWord } from '../../shared/width.ts'
import { type Options, run } from '../arguments/command-table.ts'
import { launch } from '../launch/launch.ts'
import { checkAnswering } from '../session/mounts.ts'

/** Runs `paceline replay`: runs a generated plan that repeats the operations of a log or a trace, and returns the exit code. */
export async function replayLog(command: Options<'replay'>): Promise<number> {
  const { log, speed, target, from, concurrency, cacheBlocks, blockSize } = command
  const isOnHosts = command.hosts !== null || command.hostsFile !== null
  if (isOnHosts && !path.isAbsolute(log))
    throw usageError(
      `On other hosts, the log needs its full path there, such as ${shellWord(path.resolve(log))}: got ${shellWord(log)}`,
    )
  if (from !== null && target === null) throw usageError('--from needs --target, which takes its place')

  const file = isOnHosts ? log : path.resolve(log)
  await checkAnswering(file)
  const isHere = existsSync(file)
  const isTrace = (await isKvTrace(file)) || ((isOnHosts || !isHere) && isNamedLikeTrace(file))
  const settings = { speed, target, from, concurrency, cache_blocks: cacheBlocks, block_size: blockSize }
  // With --allow, the peers must also be allowed to read the log.
  const allow = command.allow.length === 0 ? [] : [...command.allow, `file://${file}`]
  const asRun = { ...run.schema.parse({}).options, ...command, plan: 'replay.yaml', allow }
  return await launch(asRun, {
    text: planOfLog(file, settings, isTrace),
    inputs: isHere ? [file] : [],
    isResumable: true,
  })
}
