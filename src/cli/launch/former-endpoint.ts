/** The S3 server of an earlier run. Its resume and its cleanup go there, whatever the environment names by then. */

import path from 'node:path'
import { serversOf } from '../../io/mod.ts'
import type { Options } from '../arguments/command-table.ts'
import { type EarlierRun, runIn } from '../session/earlier-runs.ts'
import { isInResults } from '../session/left-behind.ts'

type Run = Pick<EarlierRun, 'start' | 'past' | 'plan'>

/**
 * Returns the run's `--endpoint`, or else the one S3 server that the environment had named, unless it still does. Null if there is no such
 * server.
 */
export async function formerEndpoint({ start, past: { servers }, plan }: Run): Promise<string | null> {
  const given = start.note?.origin?.endpoint
  if (given !== undefined) return given

  const [first] = servers
  const isOne = servers.every(({ uri, device }) => uri.startsWith('s3:') && device === first?.device)
  if (first === undefined || !isOne || !URL.canParse(first.device)) return null

  const present = await serversOf(first.uri, null, plan.store).catch(() => [])
  return present.some(({ url }) => url === first.device) ? null : first.device
}

/** Gives a cleanup without `--endpoint` that of its run, if the plan file is the copy in the run's result folder. */
export async function withFormerEndpoint(command: Options<'run'>): Promise<Options<'run'>> {
  const { cleanupRun, endpoint, plan } = command
  if (cleanupRun === null || endpoint !== null || !isInResults(plan)) return command

  // `withFactsFromResults` warns of a folder that can't be read.
  const run = await runIn(path.dirname(plan), cleanupRun).catch(() => null)
  return run === null ? command : { ...command, endpoint: await formerEndpoint(run) }
}
