/**
 * etcd's barrier recipe. Each member writes a key. The member that completes the set writes the release key, which all
 * others watch.
 */

import { Etcd3 } from 'etcd3'
import { now } from './clock.ts'
import { goThrough, group, index, members, type Released } from './member.ts'

const client = new Etcd3({ hosts: (process.env.ETCD_HOSTS ?? '').split(',') })
const rounds = new Map<string, PromiseWithResolvers<Released>>()

function roundOf(round: string): PromiseWithResolvers<Released> {
  const known = rounds.get(round)
  if (known !== undefined) return known
  const fresh = Promise.withResolvers<Released>()
  rounds.set(round, fresh)
  return fresh
}

const watcher = await client.watch().prefix(`${group}/go/`).create()
watcher.on('put', ({ key }) => {
  const at = now()
  roundOf(key.toString().split('/').at(-1) ?? '').resolve({ releasedAt: at, startedAt: at })
})

/** A call that was passed on to a dead leader only fails after 7 s. So with AGAIN_MS, it is sent again that often until one is answered. */
async function answerTo<T>(call: () => Promise<T>): Promise<T> {
  if (process.env.AGAIN_MS === undefined) return await call()

  const { promise, resolve } = Promise.withResolvers<T>()
  const send = (): void => void call().then(resolve, () => {})
  const timer = setInterval(send, Number(process.env.AGAIN_MS))
  send()
  return await promise.finally(() => clearInterval(timer))
}

goThrough(async (round) => {
  await answerTo(() => client.put(`${group}/at/${round}/${index}`).value('').exec())
  const arrived = await answerTo(() => client.getAll().prefix(`${group}/at/${round}/`).count())
  if (arrived === members) await answerTo(() => client.put(`${group}/go/${round}`).value('').exec())
  const released = await roundOf(`${round}`).promise
  rounds.delete(`${round}`)
  return released
})
