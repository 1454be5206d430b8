/** The validation notices agents with another storage, and other runs that use the same objects. */

import { mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { SharingMode } from '../../src/io/mod.ts'
import { Claims } from '../../src/io/stages/claims.ts'
import { Folders } from '../../src/io/stores/folders.ts'
import { agentOf, allowing, execute, objectSet, onCleanup, op, prepare, tempFolder } from './helpers.ts'

let folder: string
beforeEach(() => {
  folder = tempFolder()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] })
})
afterEach(() => vi.useRealTimers())

const AGENTS = ['a', 'b', 'c']

/** What the validation of an agent does in a storage, which is the folder `storage`. */
function claim(agentIndex: number, run = 'own', { storage = 'one', sharing = 'concurrent' as SharingMode } = {}) {
  const base = `file://${folder}/${storage}/data/`
  const works = [prepare([objectSet(base)], { sharing }), execute([op('get', `${base}*`)], { sharing })]
  const folders = new Folders(allowing(folder), 8)
  const claims = new Claims()
  onCleanup(() => folders.close())
  onCleanup(() => claims.close())
  const signal = new AbortController().signal
  const made = claims.make(works, agentOf(AGENTS, agentIndex, { run }), folders, signal)
  made.catch(() => {})
  return { made, claims }
}

/** Lets time pass until all have ended. */
async function ended(...all: readonly { readonly made: Promise<void> }[]): Promise<void> {
  let isOver = false
  void Promise.allSettled(all.map(({ made }) => made)).then(() => {
    isOver = true
  })
  while (!isOver) await vi.advanceTimersByTimeAsync(100)
}

const files = () => readdirSync(`${folder}/one/data`)
const mark = () => `${folder}/one/data/.paceline-in-use`
const leave = (run: string) => {
  mkdirSync(`${folder}/one/data`, { recursive: true })
  writeFileSync(mark(), run)
}

it('agents that share a storage find each other, whoever comes first, and leave no file', async () => {
  const second = claim(1)
  await vi.advanceTimersByTimeAsync(3000)
  const first = claim(0)
  await ended(first, second)
  await Promise.all([first.made, second.made])
  expect(files()).toHaveLength(3)
  await Promise.all([first.claims.close(), second.claims.close()])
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
  await claim(0, 'own', options).made
  await claim(1, 'own', { ...options, storage: 'another' }).made
})

it('a run that is under way keeps its objects', async () => {
  leave('earlier')
  const later = claim(0)
  await vi.advanceTimersByTimeAsync(1000)
  utimesSync(mark(), 1, 1)
  await ended(later)
  await expect(later.made).rejects.toMatchObject({
    code: 'IN_USE',
    message: expect.stringContaining('Run earlier is using'),
  })
  expect(readFileSync(mark(), 'utf8')).toBe('earlier')
})

it('a run that was killed is replaced', async () => {
  leave('killed')
  const all = [claim(0), claim(1)]
  await ended(...all)
  await Promise.all(all.map(({ made }) => made))
  expect(readFileSync(mark(), 'utf8')).toBe('own')
})

it('a run shows that it is alive', async () => {
  vi.useRealTimers()
  await Promise.all([claim(0, 'first').made, claim(1, 'first').made])
  await expect(claim(0, 'second').made).rejects.toMatchObject({ code: 'IN_USE' })
})

it('the next agent takes over the files of a lost one, and leaves none', async () => {
  vi.useRealTimers()
  const [lost, heir] = [claim(0), claim(1)]
  await Promise.all([lost.made, heir.made])
  await heir.claims.inherit(agentOf(['b'], 0, { run: 'own', heirOf: ['a'] }))
  expect(readFileSync(mark(), 'utf8')).toBe('own')
  await heir.claims.close()
  expect(files()).toEqual([])
})
