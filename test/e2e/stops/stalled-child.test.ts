/** The only agent of a command stands still for longer than the command would wait for a silent node. */

import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { runtimeCommand } from '../cluster.ts'
import { Scene } from './scene.ts'

const STALL_MS = 70_000

async function stall(scene: Scene): Promise<number> {
  scene.start(['load', `file://${scene.top}/data`, ...'put --size 1k --io-rate 5 --duration 5s --out out'.split(' ')])
  await scene.until(({ output }) => output.includes('(put): started'))
  const [agent = expect.unreachable()] = scene.agents()
  process.kill(agent, 'SIGSTOP')
  await Promise.race([sleep(STALL_MS), scene.program.ended])
  expect(scene.program.end, scene.output).toBeNull()
  return agent
}

describe.skipIf(process.platform !== 'linux').concurrent('a command waits for its stalled agent', () => {
  it('and reports the run when it goes on', async () => {
    await using scene = new Scene(runtimeCommand({}))
    process.kill(await stall(scene), 'SIGCONT')
    await scene.program.ended

    expect(JSON.parse(scene.read('out/*/summary.json')), scene.output).toMatchObject({ status: 'completed' })
    expect(scene.left('data')).toEqual([])
  })

  it('until it is killed, and then offers no --attach', async () => {
    await using scene = new Scene(runtimeCommand({}))
    process.kill(await stall(scene), 'SIGKILL')

    expect((await scene.program.ended).code, scene.output).toBe(3)
    expect(scene.output).not.toMatch(/--attach|may still|may have finished/)
    expect(scene.left('data')).toEqual([])
  })

  it('until Ctrl-C, which ends the agent', async () => {
    await using scene = new Scene(runtimeCommand({}))
    await stall(scene)
    scene.send('SIGINT', 'group')

    expect((await scene.program.ended).code, scene.output).toBe(130)
    expect(scene.output).toContain('Stopped by Ctrl-C')
    expect(scene.output).not.toMatch(/--attach|may still/)
    expect([scene.left('data'), scene.processes()]).toEqual([[], []])
  })
})
