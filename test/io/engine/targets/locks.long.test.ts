/** The validation notices agents with another storage, and other runs that use the same objects. */

import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Markers } from '../../../../src/io/engine/same-storage/markers.ts'
import { Locks } from '../../../../src/io/engine/targets/locks.ts'
import { SignedFiles } from '../../../../src/io/engine/targets/signed-files.ts'
import { runnerOf } from '../../../../src/io/kinds/table.ts'
import { resolveContainment } from '../../../../src/io/mod.ts'
import type { StorageAccess } from '../../../../src/io/stores/remote.ts'
import { hashHex } from '../../../../src/work/random.ts'
import type { SharingMode, StageWork } from '../../../../src/work/types.ts'
import {
  agentOf,
  allowing,
  cleanup,
  dataIn,
  execute,
  objectSet,
  onCleanup,
  onFiles,
  op,
  prepare,
  runStage,
  tempFolder,
  validation,
} from '../../helpers.ts'
import { bindfs, freeze, hasBindfs } from '../../kinds/consistency/bindfs.ts'
import { keysBelow, startStorage } from '../../stores/s3-servers.ts'
import { endedHolder, killedLock } from './left-locks.ts'

const signedFiles = (access: StorageAccess): SignedFiles => new SignedFiles(access, () => false, 'plan')

let folder: string
beforeEach(() => {
  folder = tempFolder()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
})
afterEach(() => vi.useRealTimers())

const AGENTS = ['a', 'b', 'c']

/** What the validation of an agent does in a storage, which is the folder `storage`. */
function claim(
  agentIndex: number,
  run = 'own',
  { storage = 'one', sharing = 'concurrent' as SharingMode, isAlone = false } = {},
) {
  const base = `file://${folder}/${storage}/data/`
  const works = [prepare([objectSet(base)], { sharing }), execute([op('get', `${base}*`)], { sharing })]
  mkdirSync(`${folder}/${storage}/data`, { recursive: true })
  const signed = signedFiles({ containment: allowing(folder), endpoint: null })
  const locks = new Locks(signed, runnerOf, [])
  const markers = new Markers(signed)
  onCleanup(() => locks.close())
  const signal = new AbortController().signal
  const context = agentOf(AGENTS, agentIndex, { run })
  const made = locks.make({ works, isAlone }, context, signal, (one) => markers.findOthers(one, context, signal))
  made.catch(() => {})
  return { made, locks }
}

/** Lets time pass until all have ended, or for `ms`. The clock only moves while all of them sleep. */
async function pass(all: readonly { readonly made: Promise<void> }[], ms = Number.POSITIVE_INFINITY): Promise<void> {
  let open = all.length
  for (const { made } of all) void made.catch(() => {}).then(() => open--)
  for (let left = ms; open > 0 && left > 0; await yieldToEventLoop()) {
    if (vi.getTimerCount() < open) continue
    vi.advanceTimersByTime(500)
    left -= 500
  }
}

const ended = (...all: readonly { readonly made: Promise<void> }[]): Promise<void> => pass(all)

const files = () => readdirSync(`${folder}/one/data`)
const mark = () => `${folder}/one/data/.paceline-in-use`
const leave = (run: string) => {
  mkdirSync(`${folder}/one/data`, { recursive: true })
  writeFileSync(mark(), run)
}

it('agents that share a storage find each other, whoever comes first, and leave no file', async () => {
  const second = claim(1)
  await pass([second], 3000)
  const first = claim(0)
  await ended(first, second)
  await Promise.all([first.made, second.made])
  expect(files()).toHaveLength(3)
  await Promise.all([first.locks.close(), second.locks.close()])
  expect(files()).toEqual([])
})

it('an agent with another storage says which line the plan needs', async () => {
  const second = claim(1, 'own', { storage: 'another' })
  await ended(second, claim(0))
  await expect(second.made).rejects.toMatchObject({ code: 'NOT_SHARED' })
  await expect(second.made).rejects.toThrow('add "distributed: { shared_filesystem: false }" to the plan')
})

it('agents continue if the first one is lost', async () => {
  const others = [claim(1), claim(2)]
  await ended(...others)
  await Promise.all(others.map(({ made }) => made))
})

it('agents with objects of their own need no common storage', async () => {
  const options = { sharing: 'isolated' } as const
  vi.useRealTimers()
  await claim(0, 'own', options).made
  await claim(1, 'own', { ...options, storage: 'another' }).made
})

it('a best effort locks its objects without waiting for other agents', async () => {
  const first = claim(0, 'own', { isAlone: true })
  await ended(first)
  await first.made
  expect(files()).toEqual(['.paceline-in-use'])
})

it('a run that is under way keeps its objects', async () => {
  leave('earlier')
  const later = claim(0)
  await pass([later], 1000)
  utimesSync(mark(), 1, 1)
  await ended(later)
  await expect(later.made).rejects.toMatchObject({
    code: 'IN_USE',
    message: expect.stringContaining('Run earlier is using'),
  })
  expect(readFileSync(mark(), 'utf8')).toBe('earlier')
})

it('a run that was killed on this host is replaced at once', async () => {
  leave(killedLock('killed'))
  const all = [claim(0), claim(1)]
  await ended(...all)
  await Promise.all(all.map(({ made }) => made))
  expect(readFileSync(mark(), 'utf8')).toMatch(/^own \w+\n/)
  expect(performance.now()).toBeLessThan(3000)
})

it('without proof of its end, a silent run keeps its lock for two minutes, and the wait is told', async () => {
  leave('silent')
  const later = claim(0, 'own', { isAlone: true })
  const told = new Set<string | null>()
  later.locks.onWait = (base) => told.add(base)
  await pass([later], 115_000)
  expect([readFileSync(mark(), 'utf8'), [...told]]).toEqual(['silent', [`file://${folder}/one/data/`]])

  await pass([later], 10_000)
  await later.made
  expect(readFileSync(mark(), 'utf8')).toMatch(/^own \w+\n/)
  expect(told).toContain(null)
})

it('a run that comes back after a minute of silence still has its objects', async () => {
  leave('paused')
  const later = claim(0)
  await pass([later], 60_000)
  utimesSync(mark(), 1, 1)
  await ended(later)
  await expect(later.made).rejects.toMatchObject({ code: 'IN_USE' })
})

it('a run shows that it is alive', async () => {
  vi.useRealTimers()
  await Promise.all([claim(0, 'first').made, claim(1, 'first').made])
  await expect(claim(0, 'second').made).rejects.toMatchObject({ code: 'IN_USE' })
})

it('a plan that goes on after IN_USE touches no object until a validation succeeds', async () => {
  vi.useRealTimers()
  const first = claim(0, 'first', { isAlone: true })
  await first.made
  const { base, engine } = onFiles('file', `${folder}/one`)
  const fill = prepare([objectSet(base)])
  const works = [fill, execute([op('put', base)])]
  const check = { ...validation(base, true), works, isAlone: true }

  for (const work of [check, ...works]) expect((await runStage(engine, work)).code).toBe('IN_USE')
  expect(dataIn(`${folder}/one/data`)).toEqual([])
  expect(readFileSync(mark(), 'utf8')).toMatch(/^first /)

  await first.locks.close()
  for (const work of [check, fill]) expect((await runStage(engine, work)).status).toBe('ok')
})

it('the second agent keeps the lock alive if the first one is lost within a stage', async () => {
  vi.useRealTimers()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
  leave(`own ${hashHex('plan')}\n${endedHolder('local')}\n`)
  utimesSync(mark(), 1, 1)
  const second = claim(1, 'own', { isAlone: true })
  await second.made
  const other = claim(0, 'other', { isAlone: true })
  // Renewals run in the background, so the clock only moves while no call on files is under way.
  for (let ms = 0; ms < 10_000; ms += 100) {
    do await yieldToEventLoop()
    while (process.getActiveResourcesInfo().some((kind) => /^(FSReq|CloseReq)/.test(kind)))
    vi.advanceTimersByTime(100)
  }
  await expect(other.made).rejects.toMatchObject({ code: 'IN_USE' })
  expect(readFileSync(mark(), 'utf8')).not.toContain(endedHolder('local'))
  await second.locks.close()
  expect(files()).toEqual([])
})

it('a later agent keeps the lock alive if the first two are lost', async () => {
  vi.useRealTimers()
  leave(`own ${hashHex('plan')}\n${endedHolder('spread')}\n`)
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] })
  await claim(2, 'own', { isAlone: true }).made

  for (let round = 0; round < 4; round++) {
    vi.advanceTimersByTime(2000)
    do await yieldToEventLoop()
    while (process.getActiveResourcesInfo().some((kind) => /^(FSReq|CloseReq)/.test(kind)))
  }
  // The last round's `writeFile` isn't among the active resources. No further round begins meanwhile.
  vi.useRealTimers()
  await vi.waitFor(() => expect(readFileSync(mark(), 'utf8')).not.toContain(endedHolder('spread')), 10_000)
})

it('the next agent takes over the files of a lost one, and leaves none', async () => {
  vi.useRealTimers()
  const [lost, heir] = [claim(0), claim(1)]
  await Promise.all([lost.made, heir.made])
  await heir.locks.inherit(agentOf(['b'], 0, { run: 'own', heirOf: ['a'] }))
  expect(readFileSync(mark(), 'utf8')).toMatch(/^own \w+\n/)
  await heir.locks.close()
  expect(files()).toEqual([])
})

describe.each(['files', 'object storage'])('on %s', (kind) => {
  const { signal } = new AbortController()

  async function start() {
    vi.useRealTimers()
    const bucket = kind === 'files' ? null : await startStorage()
    const base = bucket?.base ?? `file://${folder}/`
    const access = { containment: resolveContainment([base], false), endpoint: null }
    const sets = [objectSet(base)]
    const open = (signed = signedFiles(access)): Locks => {
      const locks = new Locks(signed, runnerOf, [])
      onCleanup(() => locks.close())
      return locks
    }
    const lock = async (run: string, works: StageWork[] = [prepare(sets)], agents = ['a'], at = 0): Promise<Locks> => {
      const signed = signedFiles(access)
      const locks = open(signed)
      const context = agentOf(agents, at, { run })
      await locks.make({ works }, context, signal, (one) => new Markers(signed).findOthers(one, context, signal))
      return locks
    }
    const clean = async (run: string): Promise<void> => {
      const locks = open()
      await (await locks.guard(cleanup(sets), agentOf(['x'], 0, { run })))(signal)
      await locks.close()
    }
    return { base, sets, lock, clean, names: async () => (bucket === null ? readdirSync(folder) : keysBelow(bucket)) }
  }

  it('no other run prepares or deletes the objects until the first one has ended', async () => {
    const { sets, lock, clean, names } = await start()
    const first = await lock('first')
    const others = await Promise.allSettled([lock('second'), lock('third', [cleanup(sets)]), clean('fourth')])
    expect(others).toMatchObject(Array(3).fill({ reason: { code: 'IN_USE' } }))
    await first.close()
    expect(await names()).toEqual([])
    await lock('second')
  })

  it('the cleanup of a killed run removes the lock files of all its agents', async () => {
    const { base, sets, lock, clean, names } = await start()
    const works = [prepare(sets), execute([op('get', `${base}*`)])]
    // They must not renew their lock.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    await Promise.all([0, 1].map((at) => lock('killed', works, ['a', 'b'], at)))
    expect(await names()).toHaveLength(kind === 'files' ? 3 : 1)
    await clean('killed')
    expect(await names()).toEqual([])
  })
})

it.skipIf(!hasBindfs)("a cleanup stops waiting for another run's lock if the mount dies, or at a signal", async () => {
  vi.useRealTimers()
  leave('killed')
  const server = await bindfs(`${folder}/one`, `${folder}/mount`)
  const work = cleanup([objectSet(`file://${folder}/mount/data/`)], { opTimeoutMs: 1000 })
  const access = { containment: allowing(folder), endpoint: null }
  const untilFree = await new Locks(signedFiles(access), runnerOf, []).guard(work, agentOf(['a'], 0))
  await freeze(server)

  await expect(untilFree(new AbortController().signal)).rejects.toMatchObject({ code: 'NOT_REACHABLE' })
  await expect(untilFree(AbortSignal.abort(new Error('Ctrl-C')))).rejects.toThrow('Ctrl-C')
})
