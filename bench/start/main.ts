/**
 * The start of a command on other hosts: see hosts.ts. The benchmark `wide` measures the start on this machine.
 *
 *   npm run bench -- start [--runs 5] [PROGRAM ...]
 */

import path from 'node:path'
import { parseArgs } from 'node:util'
import { timeOnHosts } from './hosts.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: 'string', default: '5' } },
})
const programs = [path.join(import.meta.dirname, '../..'), ...positionals].map((program) => path.resolve(program))
await timeOnHosts(programs, Number(values.runs))
