/** Single histories that have found mistakes. They run in a process of their own, because they replace its clocks. */

import { beforeAll, describe, expect, it } from 'vitest'
import { root, run } from '../sim/mutate.ts'

describe('histories that were judged wrongly', () => {
  const TWO_FAULTS = /(a second fault|faults in a row).*execute \(get, put\)/
  const HISTORIES = [
    ['keeps two faults apart in the lower bound of a slow mix', 2000067, TWO_FAULTS],
    ['keeps two faults apart in the lower bound of a slow mix', 5880, TWO_FAULTS],
    ['ends a pause if the object that hangs next has worked since', 171, /before the command\) doubtful/],
    ['bounds a short fault and a later one', 20874, /faults in a row\)/],
    ['ends a pause although no get is due for a while', 5019, /^[^)]*\) not_met/],
    ['finds a pause after a short hang of 64 lanes', 33201, /^[^)]*\) passed/],
    ['sees that errors have stopped, although a backlog ends with the last one', 30072, /^[^)]*\) passed/],
    ['takes no read that a consistency stage has given up for a slow answer', 208083, /^[^)]*\) doubtful/],
    ["takes no failed request of a lock's renewal for an error of the load", 232566, /^[^)]*\) passed/],
    ['gives a promise its rounds if wrong data never ends', 200691, /^[^)]*\) passed/],
    ['divides the last sample of an agent that ends before the others', 200209, /^[^)]*\) not_met/],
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
