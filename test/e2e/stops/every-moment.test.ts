/** Each signal of the manual arrives at each moment of a command's life. `example.gate.test.ts` has the gate's share. */

import { describe, it } from 'vitest'
import { runtimeCommand } from '../cluster.ts'
import { MOMENTS, stopAt, WAYS } from './moments.ts'
import { Scene } from './scene.ts'

describe.skipIf(process.platform !== 'linux').each(WAYS)('$name', (way) => {
  it.each(MOMENTS)('at $name', async (moment) => {
    await using scene = new Scene(runtimeCommand({}))
    await stopAt(scene, moment, way)
  })
})
