/** The samples are from Linux 6.1 with three mounts of one share. Between them, the server came back, and one mount read 20 times 64 KiB. */

import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { shareOf, trafficOfShare } from '../../../../src/io/engine/meters/smb-counters.ts'
import { measureTraffic } from '../../../../src/io/engine/meters/traffic.ts'

const BEFORE = readFileSync(new URL('cifs-disconnected.txt', import.meta.url), 'utf8')
const AFTER = readFileSync(new URL('cifs-reconnected.txt', import.meta.url), 'utf8')
const SHARE = shareOf('//server/share')
const READ = 20 * 65_536

it('counts across a reconnect', () => {
  const requests = { stat: 21, list: 0, setattr: 0, folders: 0 }
  expect(trafficOfShare(SHARE, BEFORE, AFTER)).toEqual({ read: READ, written: 0, requests })
})

it('adds up the connections to a share, and takes two requests for one listing', () => {
  const zeros = AFTER.replace(/: \d+/g, ': 0')
  expect(trafficOfShare(SHARE, zeros, AFTER)).toMatchObject({
    read: 2_621_440 + 3_932_160,
    written: 5_242_880,
    requests: { list: 40, setattr: 22 },
  })
})

it('tells shares apart, whatever their case and the mounted folder', () => {
  const renamed = (stats: string): string => stats.replace('3) \\\\server\\share', '3) \\\\server\\Share two')
  const readFrom = (device: string) => trafficOfShare(shareOf(device), renamed(BEFORE), renamed(AFTER))?.read

  expect(readFrom('//server/share')).toBe(0)
  expect(readFrom('//SERVER/share two/folder')).toBe(READ)
  expect(readFrom('//other/share')).toBeUndefined()
})

it('counts on if a number of requests overflows', () => {
  const withQueries = (count: number): string => AFTER.replace(/QueryInfos: \d+/, `QueryInfos: ${count}`)
  expect(trafficOfShare(SHARE, withQueries(2 ** 31 - 1), withQueries(9 - 2 ** 31))?.requests.stat).toBe(10)
})

const withoutWrittenBytes = AFTER.replace(/written: \d+/g, 'written: 0')

it.each([
  ['a reset', AFTER, BEFORE],
  ['an unmount', BEFORE, AFTER.slice(AFTER.indexOf('\n2) '))],
  ['a missing counter', BEFORE, AFTER.replace('Bytes read', 'Bytes')],
  ['an empty file', '', ''],
  ['writes without bytes', withoutWrittenBytes, withoutWrittenBytes.replace('Writes: 0', 'Writes: 9')],
])('knows nothing after %s', (_, before, after) => {
  expect(trafficOfShare(SHARE, before, after)).toBeNull()
})

it('reports no traffic if the kernel has no counters of the share', () => {
  const soFar = measureTraffic([{ id: 'a', protocol: 'SMB', mountPoint: '/mnt/a', share: 'no.invalid/share' }])
  expect(soFar()).toEqual({})
})
