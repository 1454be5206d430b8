/** What the process that a lock names proves about its run. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, it, onTestFinished } from 'vitest'
import { describeHolder, judgeHolder } from '../../../../src/io/engine/targets/holders.ts'
import { agentOf } from '../../helpers.ts'
import { endedHolder } from './left-locks.ts'

const AT_ONCE = { is: 'free', afterMs: 0 }
const SOON = { is: 'free', afterMs: 7000 }
const LATE = { is: 'free', afterMs: 120_000 }

it('follows a real process while it runs, is stopped and has been killed', async () => {
  const module = (path: string): string => JSON.stringify(new URL(`../../../../src/${path}`, import.meta.url))
  const script = `
    import { declareSinglePlan } from ${module('shared/system/process-identity.ts')}
    import { describeHolder } from ${module('io/engine/targets/holders.ts')}
    declareSinglePlan()
    console.log(describeHolder({ agents: ['a'] }))
    process.stdin.resume()`
  const child = spawn(process.execPath, ['--input-type=module', '-e', script])
  onTestFinished(() => void child.kill('SIGKILL'))
  const holder = String((await once(child.stdout, 'data'))[0]).trim()
  expect(judgeHolder(holder, false)).toEqual({ is: 'held', afterMs: 7000, pid: child.pid })

  child.kill('SIGSTOP')
  await expect.poll(() => judgeHolder(holder, true)).toEqual({ is: 'held', afterMs: 0, pid: child.pid })

  child.kill('SIGKILL')
  await once(child, 'exit')
  expect(judgeHolder(holder, false)).toEqual(AT_ONCE)
})

it.each([
  ['an older release', '', LATE, SOON],
  ['another host', `0123abcd ${process.pid} 1 once alone`, LATE, SOON],
  ['a node that has gone on to other plans', describeHolder(agentOf(['a'], 0)), LATE, SOON],
  ['a process whose ID another one has now', endedHolder(), AT_ONCE, AT_ONCE],
  ['an ended agent with others on this host', endedHolder('local'), SOON, SOON],
  ['an ended agent with others elsewhere', endedHolder('spread'), LATE, SOON],
])('judges the lock of %s', (_, holder, forOthers, forItsRun) => {
  expect([judgeHolder(holder, false), judgeHolder(holder, true)]).toEqual([forOthers, forItsRun])
})

it('says where the other agents are', () => {
  const holderOf = (agentsOnHost: number): string => describeHolder(agentOf(['a', 'b', 'c'], 0, { agentsOnHost }))
  expect([holderOf(3), holderOf(2)]).toEqual([expect.stringMatching(/ local$/), expect.stringMatching(/ spread$/)])
})
