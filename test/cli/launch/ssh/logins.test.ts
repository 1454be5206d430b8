/** Which logins are repeated, and how many are under way. test/hosts/site-traits.logins.test.ts does the same with real servers. */

import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { LoginError } from '../../../../src/cli/launch/ssh/login-error.ts'
import { Logins } from '../../../../src/cli/launch/ssh/logins.ts'

const CLOSED = 'Connection closed by UNKNOWN port 65535\r\n'
const HUNG_UP = `kex_exchange_identification: Connection closed by remote host\r\n${CLOSED}`
const ROUTES = Array.from({ length: 20 }, (_, at) => ({
  target: `h${at}`,
  gateway: 'jump',
  flags: [],
  hopFlags: [],
  controlPath: null,
}))

it.for([
  { what: 'a drop', said: HUNG_UP, tries: [60, 60] },
  { what: 'a drop, as a newer ssh tells it', said: CLOSED, tries: [60, 60] },
  { what: 'a drop after a banner', said: `Idle sessions are timed out.\n${HUNG_UP}`, tries: [60, 60] },
  {
    what: 'a host that is off',
    said: `channel 0: open failed: connect failed: No route to host\r\n${HUNG_UP}`,
    tries: [20, 20],
  },
  {
    what: 'a jump host that is off',
    said: `ssh: connect to host jump port 22: Connection timed out\r\n${HUNG_UP}`,
    tries: [1, 8],
  },
  { what: 'a refused key', said: 'ann@host: Permission denied (publickey).\r\n', tries: [20, 0] },
  {
    what: 'a node without a job',
    said: `Access denied by pam_slurm_adopt: you have no active jobs\n${CLOSED}`,
    tries: [20, 0],
  },
  { what: 'a jump host that refuses', said: `ann@jump: Permission denied (publickey).\r\n${CLOSED}`, tries: [1, 0] },
])('after $what, two rounds over 20 hosts make $tries tries', async ({ said, tries }) => {
  const logins = new Logins({ pausesMs: [0, 0] })
  const round = async (): Promise<number> => {
    let count = 0
    await Promise.allSettled(
      ROUTES.map((route) =>
        logins.pace(route, async () => {
          count++
          await yieldToEventLoop()
          throw new LoginError(route, said)
        }),
      ),
    )
    return count
  }

  expect([await round(), await round()]).toEqual(tries)
})

it.for([
  { gateway: 'jump', most: 8 },
  { gateway: null, most: 20 },
])('has $most of 20 logins under way with the gateway $gateway', async ({ gateway, most }) => {
  const logins = new Logins()
  const seen: number[] = []
  let underWay = 0
  const logIn = async (): Promise<void> => {
    seen.push(++underWay)
    await yieldToEventLoop()
    underWay--
  }

  await Promise.all(ROUTES.map((route) => logins.pace({ ...route, gateway }, logIn)))

  expect(Math.max(...seen)).toBe(most)
})

describe('a refused login', () => {
  afterEach(() => {
    vi.useRealTimers()
    vi.unstubAllEnvs()
  })

  const KEY = 'ann@host: Permission denied (publickey).\r\n'

  /** All hosts want a login every 10 s for 40 minutes. Returns the seconds at which one was tried. `saidAt`: null lets it in. */
  async function triesOf(logins: Logins, hosts: number, saidAt: (second: number) => string | null): Promise<number[]> {
    vi.useFakeTimers({ toFake: ['performance'] })
    const tries: number[] = []
    const waiting = new Set(ROUTES.slice(0, hosts))
    for (let second = 0; second < 2400; second += 10) {
      const all = [...waiting].map((route) =>
        logins.pace(route, async () => {
          tries.push(second)
          await yieldToEventLoop()
          const said = saidAt(second)
          if (said !== null) throw new LoginError(route, said)
          waiting.delete(route)
        }),
      )
      await Promise.allSettled(all)
      vi.advanceTimersByTime(10_000)
    }
    return tries
  }
  const retrying = (): Logins => new Logins({ retriesRefusals: true })

  it('is tried again after 30 s, and then every 15 minutes', async () => {
    expect(await triesOf(retrying(), 1, () => KEY)).toEqual([0, 30, 930, 1830])
  })

  it('is tried by one host for all behind a jump host, and then all get in', async () => {
    const tries = await triesOf(retrying(), 3, (second) =>
      second < 600 ? `ann@jump: Permission denied (publickey).\r\n${CLOSED}` : null,
    )
    expect(tries.slice(0, 3)).toEqual([0, 30, 930])
    expect(tries.slice(3)).toEqual([940, 940])
  })

  it("doesn't lose its try to a host that is off", async () => {
    const off = 'ssh: connect to host h0 port 22: Connection refused'
    expect(await triesOf(retrying(), 1, (second) => (second === 0 ? KEY : second < 50 ? off : null))).toEqual([
      0, 30, 40, 50,
    ])
  })

  it('is never tried again with a password, or for the host of an agent', async () => {
    expect(await triesOf(new Logins(), 1, () => KEY)).toEqual([0])
    vi.stubEnv('SSH_ASKPASS_REQUIRE', 'force')
    expect(await triesOf(retrying(), 1, () => 'ann@host: Permission denied (password).')).toEqual([0])
  })
})
