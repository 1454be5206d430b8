/** Which logins are repeated, and how many are under way. test/hosts/site-traits.test.ts does the same with real servers. */

import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { expect, it } from 'vitest'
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
  const logins = new Logins([0, 0])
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
