/** An agent knows whether the reports of the others have its errors and pauses. */

import { expect, it } from 'vitest'
import { Channel } from '../../../src/io/engine/channel.ts'
import { Witness } from '../../../src/io/engine/witness.ts'
import { plainResult, type RunOptions, type StageResult, topicOf } from '../../../src/io/mod.ts'
import { agentOf } from '../works.ts'

const NAMES = ['a', 'b']
const PAUSES = [{ op: 'get', fromMs: 3000, ms: 1500 }]
const CALM = { ms: 200, waitingMs: 0, unsureMs: 0, hasStalled: false, partialOutages: [], failures: [], stats: [] }
const RESULT = plainResult({ startedAt: 0, endedAt: 8000 })

function startLoad(name: string, channels: Map<string, Channel>) {
  const channel = new Channel({
    id: 'plan',
    publish: () => {},
    send: (post, to = []) => {
      const topic = topicOf(post)
      for (const other of to) if (topic) channels.get(other)?.receive(topic, topic.schema.parse(post.message), name)
    },
  })
  channels.set(name, channel)
  const witness = new Witness(channel)
  const load = Promise.withResolvers<StageResult>()
  let onWatched: RunOptions['onWatched']
  const run = (options: RunOptions) => {
    onWatched = options.onWatched
    return load.promise
  }
  const stage = witness.telling({ run }, agentOf(NAMES, NAMES.indexOf(name), { sequence: 1 }), 'first trouble')
  const ran = stage.run({ startAt: 0, signal: new AbortController().signal })
  const end = () => {
    load.resolve(RESULT)
    return ran
  }
  return { witness, end, watch: (pauses: typeof PAUSES) => onWatched?.({ ...CALM, pauses }, 0) }
}

it.each([
  ['is still running', true, false, false],
  ['has ended', true, true, true],
  ["doesn't look for pauses", false, false, true],
])('a pause is told to an agent whose load %s', async (_, watches, hasEnded, isUntold) => {
  const channels = new Map<string, Channel>()
  const [a, b] = [startLoad('a', channels), startLoad('b', channels)]
  if (watches) b.watch([])
  if (hasEnded) await b.end()
  a.watch(PAUSES)
  expect(a.witness.hasUntold(1, { ...RESULT, pauses: PAUSES })).toBe(isUntold)
  expect(a.witness.hasUntold(1, { ...RESULT, pauses: [...PAUSES, ...PAUSES] })).toBe(true)
  expect(b.witness.hasUntold(1, RESULT)).toBe(false)
})
