/** Stops on Deno, from the executable, on a bucket, with several agents, and of other commands than `load`. */

import { execFileSync } from 'node:child_process'
import { open } from 'node:fs/promises'
import { describe, expect, it } from 'vitest'
import { BUCKET_ENVIRONMENT, startBucket } from '../../../bench/calibration/storage/bucket.ts'
import { Service } from '../../../bench/calibration/storage/service.ts'
import { hasDeno, runtimeCommand } from '../cluster.ts'
import { buildExecutable } from '../executable.ts'
import { MOMENTS, stopAt, WAYS } from './moments.ts'
import { Scene } from './scene.ts'

const CAUGHT = WAYS.filter(({ signal }) => signal !== 'SIGKILL')

/** Each moment, with the signals in turn. `shift` gives each form other pairs. */
const inTurn = (shift: number) =>
  MOMENTS.map((moment, at) => ({ moment, way: CAUGHT[(at + shift) % CAUGHT.length] ?? WAYS[0] }))

describe.skipIf(process.platform !== 'linux')('a load', () => {
  // Deno catches the signals itself, so nothing shows its first instruction.
  it.skipIf(!hasDeno).each(inTurn(0).slice(1))('on Deno: $way.name at $moment.name', async ({ moment, way }) => {
    await using scene = new Scene(runtimeCommand({ runtime: 'deno' }))
    await stopAt(scene, moment, way)
  })

  it.each(inTurn(1))('from the executable: $way.name at $moment.name', async ({ moment, way }) => {
    await using scene = new Scene([buildExecutable()])
    await stopAt(scene, moment, way)
  })

  const withoutFolder = inTurn(2).filter(({ moment }) => !moment.name.includes('the storage'))
  it.each(withoutFolder)('of two agents on a bucket: $way.name at $moment.name', async ({ moment, way }) => {
    const service = new Service({ ms: 1 })
    const bucket = await startBucket(service)
    using _closed = { [Symbol.dispose]: bucket.close }
    await using scene = new Scene(runtimeCommand({}), BUCKET_ENVIRONMENT)
    const storage = { words: ['s3://bucket', '--endpoint', bucket.endpoint], left: () => [...service.objects.keys()] }
    await stopAt(scene, moment, way, ['--agents', '2'], storage)
  })
})

describe.skipIf(process.platform !== 'linux').each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))(
  'on %s',
  (runtime) => {
    const NODE_MOMENTS = {
      ...(runtime === 'node' && { 'its first instruction': (scene: Scene) => scene.catchesSignals() }),
      'its check of --out': (scene: Scene) => scene.hasSeen('data/'),
      'its first event': (scene: Scene) => scene.output.includes('node.listening'),
    }

    describe.each(Object.entries(NODE_MOMENTS))('a node leaves in order at %s', (_, hasCome) => {
      it.each(CAUGHT.filter(({ to }) => to === 'group'))('after $name', async ({ signal, to }) => {
        await using scene = new Scene(runtimeCommand({ runtime }))
        const node = scene.start(['node', '--run-id', 'stopped', '--no-mdns', '--log', 'json', '--out', 'data'])
        await scene.until(hasCome)
        scene.send(signal, to)

        expect([await node.ended, node.stderr]).toEqual([{ code: 0, signal: null }, ''])
        expect(node.stdout).toContain(`"event":"node.leaving","reason":"${signal}"`)
        expect([scene.left('data'), scene.left('tmp'), scene.find('tmp/*/**/*stopped*')]).toEqual([[], [], []])
      })
    })

    /** Starts a command whose plan is a pipe, and sends SIGTERM while the command waits for its text. */
    async function stopWhileReading(scene: Scene, words: readonly string[]) {
      execFileSync('mkfifo', [`${scene.top}/plan`])
      const program = scene.start(words)
      await using _writer = await open(`${scene.top}/plan`, 'w')
      scene.send('SIGTERM', 'command')
      await program.ended
      return program
    }

    it.each(['run', 'submit --run-id r'])('%s is stopped while it waits for its plan', async (command) => {
      await using scene = new Scene(runtimeCommand({ runtime }))
      const { end, stdout, stderr } = await stopWhileReading(scene, [...command.split(' '), 'plan', '--json'])

      expect([end?.code, stderr]).toEqual([130, 'Stopped by a signal.\nUNFINISHED   no result folder\n'])
      expect(JSON.parse(stdout)).toMatchObject({ status: 'interrupted', reason: 'cancelled by a signal', exit: 130 })
      expect(scene.processes()).toEqual([])
    })

    it('a command that has nothing to undo ends as any program does', async () => {
      await using scene = new Scene(runtimeCommand({ runtime }))
      const { end } = await stopWhileReading(scene, ['status', '--run-id', 'r', '--no-mdns', '--secret-file', 'plan'])
      expect(end).toEqual({ code: null, signal: 'SIGTERM' })
    })
  },
)
