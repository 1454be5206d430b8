// Loaded into each process of a run. An agent writes down how far its clock is ahead of the monotonic one. See agent-clocks.ts.
const { appendFileSync } = require('node:fs')
const { isMainThread } = require('node:worker_threads')

const now = () => performance.timeOrigin + performance.now()
// A process that is interrupted between the two readings gets too small a difference.
const aheadMs = () => now() - Number(process.hrtime.bigint()) / 1e6

if (isMainThread && process.argv[2] === 'node') {
  const name = process.argv[process.argv.indexOf('--name') + 1]
  const clock = { name, since: now(), aheadMs: Math.max(aheadMs(), aheadMs(), aheadMs()) }
  appendFileSync(process.env.PACELINE_TEST_CLOCK_FILE, `${JSON.stringify(clock)}\n`)
}
