// Loaded into each process of a judged run. The agent writes down how far its clock is ahead of the monotonic clock of the storage's log.
// The wall clock can't join the two, because it may be set at any time.
const { writeFileSync } = require('node:fs')
const { isMainThread } = require('node:worker_threads')

// A process that is interrupted between the two readings gets too small a difference.
const aheadMs = () => performance.timeOrigin + performance.now() - Number(process.hrtime.bigint()) / 1e6

if (isMainThread && process.argv[2] === 'node') {
  writeFileSync(process.env.PACELINE_TEST_CLOCK_FILE, String(Math.max(aheadMs(), aheadMs(), aheadMs())))
}
