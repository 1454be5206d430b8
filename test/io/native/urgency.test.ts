/** Threads have priority while they wait for a start, and normal priority while they work. */

import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { native } from '../../../src/io/system/native.ts'

/** Whether this process may use real-time priority. */
function isPrivileged(): boolean {
  try {
    execFileSync('chrt', ['--fifo', '1', 'true'], { stdio: 'ignore' })
    return true
  } catch {
    return false
  }
}

/** Policy of this thread: 0 is normal, 1 real time (first in, first out). See proc_pid_stat(5). */
function policy(): number {
  const stat = readFileSync('/proc/thread-self/stat', 'utf8')
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[38])
}

const library = native()

it.skipIf(library === null || !isPrivileged())('real-time priority ends with the wait', () => {
  library?.urgency(2)
  const waiting = policy()
  library?.urgency(1)
  const first = policy()
  library?.urgency(0)
  expect([waiting, first, policy()]).toEqual([1, 0, 0])
})

/** Raising the limit needs CAP_SYS_RESOURCE, which containers often lack: then root is dropped while the thread has priority. */
it.skipIf(library === null || process.getuid?.() !== 0 || !isPrivileged())(
  'a user who is not root gives it back too',
  () => {
    const module = new URL(`../../../src/io/native/linux-${process.arch}.node`, import.meta.url).pathname
    const script = `
    const library = require(${JSON.stringify(module)})
    const policy = () => fs.readFileSync('/proc/thread-self/stat', 'utf8').split(') ')[1].split(' ')[38]
    library.urgency(2)
    process.setuid(65534)
    const waiting = policy()
    library.urgency(1)
    const first = policy()
    library.urgency(0)
    console.log(waiting, first, policy())`
    expect(execFileSync(process.execPath, ['-e', script], { encoding: 'utf8' })).toBe('1 0 0\n')
  },
)
