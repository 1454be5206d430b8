/** A few of the stops of every-moment.test.ts, for the gate. */

import { it } from 'vitest'
import { runtimeCommand } from '../cluster.ts'
import { momentNamed, stopAt, wayNamed } from './moments.ts'
import { Scene } from './scene.ts'

it.skipIf(process.platform !== 'linux').each([
  ['SIGTERM', 'its first instruction'],
  ['a closed terminal', 'the creation of its temp folder'],
  ['SIGTERM to its group', 'the start of a load'],
])('%s at %s', async (way, moment) => {
  await using scene = new Scene(runtimeCommand({}))
  await stopAt(scene, momentNamed(moment), wayNamed(way))
})
