/**
 * Runs a custom stage whose command starts another process. That process writes its ID into the file named by the
 * argument, runs for a long time, and ignores requests to end. SIGTERM cancels the stage, after which this process
 * ends.
 */

import process from 'node:process'
import { now, resolveContainment } from '../../../src/io/mod.ts'
import { createTestEngine } from '../test-plan.ts'
import { context, custom } from '../works.ts'

const [file = ''] = process.argv.slice(2)
const cancel = new AbortController()
process.once('SIGTERM', () => cancel.abort())
const engine = createTestEngine(resolveContainment([], true))
const stubborn = 'trap "" TERM; echo $$ > "$0.new"; mv "$0.new" "$0"; while :; do sleep 0.05; done'
// In a separate session, like the jobs of fio: a signal to the command's process group doesn't reach it.
const args = ['-c', `setsid sh -c '${stubborn}' "$0" & wait`, file]
const stage = await engine.arm(custom('sh', args, { timeoutMs: 60_000 }), context())
await stage.run({ startAt: now(), signal: cancel.signal })
process.exit()
