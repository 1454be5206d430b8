import { expect, it } from 'vitest'
import { describeEvent } from '../../src/agent/log.ts'

const rejected = (reason: string, from: string, got: string, problem = 'refused'): string =>
  describeEvent({ event: 'message.rejected', reason, from, expected: 'a peer of this run', got, problem })

it('a failed --join is told as that, and not as a rejected message', () => {
  expect(rejected('join', '/ip4/10.0.0.1/tcp/4001', 'connection refused')).toBe(
    'cannot join 10.0.0.1:4001 yet (connection refused)',
  )
})

it('both sides of a wrong secret name the flag', () => {
  expect(rejected('join', '/ip4/10.0.0.1/tcp/4001', 'it was closed', 'handshake')).toMatch(
    /^cannot join .*same --secret-file/,
  )
  expect(rejected('handshake', '/ip4/10.0.0.2', 'a peer with another secret')).toBe(
    'refused 10.0.0.2, because the secrets or versions differ. Give all nodes the same --secret-file and version',
  )
})
