/** Different lines that share one data set. */

import type { RunSummary } from '../../src/cli/mod.ts'
import { sum } from '../../src/shared/numbers.ts'

const TIMED = '--duration 300ms --io-rate 100'

const LINES = {
  folder: [
    `randwrite --count 6 ${TIMED}`,
    'write --count 3 --once --block-size 16k',
    `randread:70,randwrite:30 --count 12 --verify ${TIMED}`,
    'rename read --count 12 --once --verify',
    'randwrite --jobs 2,1 --once',
  ],
  bucket: [
    `randread --count 6 --verify ${TIMED}`,
    'stat --count 3 --once',
    `get:70,put:30 --count 12 --verify ${TIMED}`,
    'list --count 12 --once',
    'read --count 8 --block-size 16k,32k --once --verify',
  ],
}

/** All after the target. With up to three agents, they need 12 objects of the set. */
export function linesOnOneSet(on: keyof typeof LINES): string[] {
  const all = [
    'get --count 4 --once --verify',
    ...LINES[on],
    'get delete get --count 12 --once --verify',
    'put get --count 6 --once',
    'get --count 12 --concurrency 1,4 --once --set expect.p99_below=1m',
    'get --count 12 --once --verify',
  ]
  return all.map((words) => `${words} --size 64k --data set`)
}

/** The objects that a run has written into its data set. `summary`: of a line with one size. */
export function preparedIn({ stages }: RunSummary): number {
  // A temporary prepare is the last one before a phase that takes objects away.
  const isTemporary = (at: number): boolean => /^(delete|rename)/.test(stages[at + 1]?.name ?? '')
  const prepares = stages.filter(({ type }, at) => type === 'prepare' && !isTemporary(at))
  return sum(
    prepares.flatMap(({ ops }) => ops),
    ({ op, count }) => (op === 'put' ? count : 0),
  )
}
