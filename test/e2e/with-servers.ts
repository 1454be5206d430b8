/** Runs a plan with `--servers`, and reads its figures as a user would. */

import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { RealServer } from '../cli/launch/servers/real-servers.ts'
import { recordsIn } from '../report/machines/csv-records.ts'
import type { Cluster } from './cluster.ts'

export const ROUTES = ['SSH', 'node_exporter'] as const

/** Runs a plan with one agent, and returns what the command printed and the row of its measured stage in the CSV file. */
export async function runWith(cluster: Cluster, plan: string, servers: readonly RealServer[], env: NodeJS.ProcessEnv) {
  writeFileSync(path.join(cluster.folder, 'plan.yaml'), plan)
  const flags = ['--agents', '1', '--out', 'submitter', '--servers', servers.map(({ address }) => address).join()]
  const run = cluster.command(['run', 'plan.yaml', ...flags], { env })
  const { code } = await run.ended
  const dir = await cluster.results()

  await cluster.command(['report', dir, '--csv', 'figures.csv']).ended
  const rows = recordsIn(readFileSync(path.join(cluster.folder, 'figures.csv'), 'utf8'))
  const output = (run.stdout + run.stderr).replace(/\s+/g, ' ')
  return { code, dir, output, row: rows.find(({ measured }) => measured === '1') ?? {} }
}
