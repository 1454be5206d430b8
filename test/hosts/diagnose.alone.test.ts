/** `paceline diagnose` on three hosts and three gateways. `npm run lab -- diagnose` plants all faults. */

import { expect, it } from 'vitest'
import { buildExecutable } from '../e2e/executable.ts'
import { answerOf, diagnoseWith, FAULTS } from './faults.ts'
import { whyNoSsh } from './ssh-hosts.ts'

// This answer needs no CPU time to spare, so a busy machine gives it too.
const paths = FAULTS.filter(({ name }) => name === 'path')

it.skipIf(whyNoSsh() !== null).each(paths)(
  'names a slow $name, and no other culprit',
  { timeout: 600_000 },
  async (fault) => {
    const { code, text, bottlenecks } = await diagnoseWith(fault, buildExecutable(), ['--time', '1s'])
    expect(code, text).toBe(0)
    expect(bottlenecks.filter(({ cause }) => cause !== 'unknown').map(answerOf), text).toEqual(fault.answer)
    expect(text).toMatch(/\npath \(.*\n +Limit: a slow endpoint \(\S+, only for h1\)\. h1 gets /)
  },
)

const slowLinks = FAULTS.filter(({ name }) => name === 'link-in')

it.skipIf(whyNoSsh() !== null).each(slowLinks)(
  "two hosts can't tell whose link is slow, and the advised third host can",
  { timeout: 600_000 },
  async (fault) => {
    const two = await diagnoseWith(fault, buildExecutable(), ['--time', '1s'], 'h1,h2')
    expect(two.text.replace(/\s+/g, ' ')).toContain('Repeat the diagnosis with a third host')
    expect(two.bottlenecks.map(answerOf), two.text).not.toContain('link h2')

    const three = await diagnoseWith(fault, buildExecutable(), ['--time', '1s'])
    expect(three.bottlenecks.map(answerOf), three.text).toContain('link h2')
  },
)
