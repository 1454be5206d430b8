/** The user's own key: where it is kept, and which folders and files it doesn't trust. test/hosts/two-users.logins.test.ts has real users. */

import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { keepFresh, userKey } from '../../../src/mesh/transport/user-key.ts'

const NAME = `paceline-peers-${process.getuid?.()}`

function newPlace(): string {
  const place = mkdtempSync(path.join(tmpdir(), 'paceline-key-'))
  onTestFinished(() => rmSync(place, { recursive: true }))
  return place
}

it('is made once, and only its owner has rights to it', () => {
  const place = newPlace()
  const key = userKey([place])

  expect(userKey([place])).toEqual(key)
  expect(userKey([newPlace()]).secret).not.toEqual(key.secret)
  expect(readdirSync(path.join(place, NAME))).toEqual(['key'])
  expect([path.dirname(key.file), key.file].map((one) => statSync(one).mode & 0o777)).toEqual([0o700, 0o600])
})

it.each<[string, (taken: string) => void]>([
  ['a file', (taken) => writeFileSync(taken, '')],
  ['a link to a private folder', (taken) => symlinkSync(newPlace(), taken)],
  ['a link to nothing', (taken) => symlinkSync('nothing', taken)],
  ['a folder that others can enter', (taken) => chmodSync(mkdirSync(taken, { recursive: true }) ?? '', 0o755)],
])('avoids %s with the name of its folder, and stays where it is when that name is free again', (_, take) => {
  const place = newPlace()
  const taken = [NAME, `${NAME}.1`].map((name) => path.join(place, name))
  for (const one of taken) take(one)

  const key = userKey([place])
  expect(key.file).toBe(path.join(place, `${NAME}.2`, 'key'))

  for (const one of taken) rmSync(one, { recursive: true })
  expect(userKey([place])).toEqual(key)
})

it('is in the first place that can hold it, and the error names all places if none can', () => {
  const place = newPlace()
  const missing = [path.join(place, 'a'), path.join(place, 'b')]

  expect(userKey([...missing, place]).file).toBe(path.join(place, NAME, 'key'))
  expect(() => userKey(missing)).toThrow(/\/a \(.*\) or .*\/b \(.*\)\. Set TMPDIR .* --secret-file/)
})

it.each<[string, (file: string) => void]>([
  ['is open to other users', (file) => chmodSync(file, 0o640)],
  ['is damaged', (file) => writeFileSync(file, '')],
])('is refused if it %s', (why, spoil) => {
  const place = newPlace()
  const { file } = userKey([place])
  spoil(file)

  expect(() => userKey([place, newPlace()])).toThrow(`${file} ${why}. Remove it`)
})

it("doesn't look like an old file while a peer uses it", async () => {
  const key = userKey([newPlace()])
  const stop = new AbortController()
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())

  for (const next of [() => keepFresh(key, stop.signal), () => vi.advanceTimersToNextTimer()]) {
    utimesSync(key.file, 0, 0)
    next()
    while (statSync(key.file).mtimeMs === 0) await new Promise(setImmediate)
  }
  stop.abort()
  expect(vi.getTimerCount()).toBe(0)
})
