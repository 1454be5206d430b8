/** Single histories that have found mistakes. They run in a process of their own, because they replace its clocks. */

import { beforeAll, describe, expect, it } from 'vitest'
import { root, run } from '../sim/mutate.ts'

describe('histories that were judged wrongly', () => {
  const TWO_FAULTS = /(a second fault|faults in a row).*execute \(get, put\)/
  const HISTORIES = [
    ['tells two faults apart in a slow mix of gets and puts', 2000067, TWO_FAULTS],
    ['tells two faults apart in a slow mix of gets and puts', 5880, TWO_FAULTS],
    ['ends a pause if the object that hangs next has worked since', 171, /before the command\) doubtful/],
    ['has no doubt about a calm that follows a short fault', 20874, /faults in a row\) passed/],
    ['ends a pause although no get is due for a while', 5019, /^[^)]*\) not_met/],
    ['finds a pause after a short hang of 64 lanes', 33201, /^[^)]*\) passed/],
    ['sees that errors have stopped, although a backlog ends with the last one', 30072, /^[^)]*\) passed/],
    ['takes no read that a consistency stage has given up for a slow answer', 208083, /^[^)]*\) doubtful/],
    ["takes no failed request of a lock's renewal for an error of the load", 232566, /^[^)]*\) passed/],
  ] as const

  let lines: string[]
  // One process plays them all, because its start takes longer than a history.
  beforeAll(async () => {
    const seeds = HISTORIES.flatMap(([, seed]) => ['--seed', `${seed}`])
    lines = (await run(['test/verdicts/main.ts', ...seeds], root)).text.split('\n')
  })

  it.each(HISTORIES)('%s (seed %i)', (_, seed, wanted) => {
    const line = lines.find((one) => one.includes(` seed=${seed} `))
    expect(line).toMatch(/^right /)
    expect(line).toMatch(wanted)
  })
})

it('counts a known limit among new seeds, but not in the hunt for a planted bug', async () => {
  const words = ['test/verdicts/main.ts', '--from', '700091', '--runs', '1']
  const [counted, strict] = await Promise.all([run(words, root), run([...words, '--bail'], root)])

  expect(counted.text).toMatch(/^known limit "Two faults count as one pause": seed=700091/)
  expect([counted.code, strict.code]).toEqual([0, 1])
})
