import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type RowOrGap, Server } from '../../../../src/cli/launch/servers/server.ts'
import { shellReplyIn } from '../../../../src/cli/launch/servers/shell-reply.ts'
import type { Reply } from '../../../../src/cli/launch/servers/source.ts'
import { LoginError } from '../../../../src/cli/launch/ssh/login-error.ts'
import { LINKS_MAX } from '../../../../src/results/folder/servers/records.ts'
import { unlessAborted } from '../../../../src/shared/system/at-most.ts'
import { shellText } from './texts.ts'

beforeEach(() => void vi.useFakeTimers({ now: 0 }))
afterEach(() => void vi.useRealTimers())

const after = (seconds: number, more: Partial<Reply> = {}): Reply => ({
  ...shellReplyIn(shellText(seconds), undefined),
  ...more,
})

/** Asks once a second, from 0 s on, and returns the rows and the last form of each gap. */
async function recordsOf(...replies: readonly (Reply | Error | 'hangs' | null)[]): Promise<RowOrGap[]> {
  const records = new Map<string, RowOrGap>()
  let current: (typeof replies)[number] = null
  const read = async (signal: AbortSignal): Promise<Reply> => {
    if (current === null || current instanceof Error) throw current ?? new Error('it was asked during a reading')
    return current === 'hangs' ? await unlessAborted(signal, new Promise<never>(() => {})) : current
  }
  const source = { connect: async () => {}, read, close: async () => {} }
  const server = new Server('s', source, (one) =>
    records.set(one.type === 'gap' ? `gap ${one.from}` : `${one.endedAt}`, one),
  )

  for (const reply of replies) {
    current = reply
    void server.read()
    await vi.advanceTimersByTimeAsync(1000)
  }
  await server.close(1500)
  return [...records.values()]
}

const row = (endedAt: number, seconds = 1) => ({ type: 'row', endedAt, sample: { seconds } })
const gap = (from: number, until: number, reason: string) => ({ type: 'gap', from, until, reason })

it('a failure is a gap from the last reading to the next one, with the reason as safe text', async () => {
  expect(await recordsOf(after(10), after(11), new Error('no\u001b[2J'), after(13), after(14))).toMatchObject([
    row(1000),
    gap(1000, 3000, 'no\\x1b[2J'),
    row(4000),
  ])
})

it('a server that hangs is not asked again until its time is over', async () => {
  expect(await recordsOf(after(10), 'hangs', null, null, null, after(15), after(16))).toMatchObject([
    gap(0, 5000, "it didn't answer within 3 s"),
    row(6000),
  ])
})

it('a server that hangs at the end has a gap too', async () => {
  expect(await recordsOf(after(10), 'hangs', null)).toMatchObject([
    gap(0, 3000, "it didn't answer before the end of the run"),
  ])
})

it('a restart is a gap and no spike, even if the counters are higher after it', async () => {
  const restarted = (seconds: number): Reply => after(seconds, { bootId: 'other' })
  expect(await recordsOf(after(10), restarted(500), restarted(501))).toMatchObject([
    gap(0, 1000, 'it restarted'),
    row(2000),
  ])
})

it('a counter that was reset makes only its part unknown', async () => {
  const [record] = await recordsOf(after(10), after(11, { disks: after(1).disks }))
  expect(record?.type === 'row' && Object.keys(record.sample)).toEqual(['seconds', 'cpu', 'links', 'tcp'])
})

it('a counter that reads 0 for a while is no spike when it comes back', async () => {
  const zero = { disks: after(0).disks }
  const records = await recordsOf(after(10), after(11, zero), after(12, zero), after(13), after(14))
  expect(records.map((one) => one.type === 'row' && one.sample.disks?.[0]?.reads)).toEqual([
    undefined,
    0,
    undefined,
    100,
  ])
})

it('a refused login becomes the reason of its gap', async () => {
  const refusal = new LoginError({ target: 's', gateway: null }, 'ann@s: Permission denied (publickey).')
  expect(
    await recordsOf(after(10), new Error('the SSH connection has ended'), refusal, after(13), after(14), after(15)),
  ).toMatchObject([
    gap(0, 3000, expect.stringMatching(/^ann@s: Permission denied \(publickey\); add your key/)),
    row(4000),
    row(5000),
  ])
})

it('the same reply twice is no idle server', async () => {
  expect(await recordsOf(after(10), after(10), after(12))).toMatchObject([row(2000, 2)])
  expect(await recordsOf(after(10), after(10), after(10), after(10))).toMatchObject([
    { type: 'gap', reason: expect.stringContaining('cache') },
  ])
})

it("a jump of the server's clock changes no rate", async () => {
  expect(await recordsOf(after(10), after(11, { atSeconds: 2 }))).toMatchObject([row(1000)])
  expect(await recordsOf(after(10), after(11, { atSeconds: 4000 }))).toMatchObject([{ type: 'gap' }])
})

it('a cache that is renewed makes no spike', async () => {
  const records = await recordsOf(...Array(5).fill(after(10)), after(15))
  expect(records.map(({ type }) => type)).toEqual(['gap', 'gap'])
})

it('counters beyond the limits of a row are a gap', async () => {
  const links = Array.from({ length: LINKS_MAX + 1 }, (_, at) => ({ name: `eth${at}`, receivedBytes: 0, sentBytes: 0 }))
  expect(await recordsOf(after(10, { links }), after(11, { links }))).toMatchObject([
    { type: 'gap', reason: expect.stringContaining('limits') },
  ])
})
