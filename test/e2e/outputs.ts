import { expect } from 'vitest'

/** The last line of a plan that completed. On a busy machine, its results may be doubtful. */
export const COMPLETED = /^(PASSED|DOUBTFUL) {3}\S+report\.html$/m

/** For the output of a load without a fixed rate. Other tests may saturate the CPUs, so that is the one problem that it may have. */
export function expectCompleted(output: string): void {
  // The checks stand below the lines of the stages. A slow agent changes no verdict.
  const [, last = ''] = output.split(/^ +.* size x depth .*$/m)
  const broken = (last.match(/^ +[!✗] .*$/gm) ?? []).filter((line) => !/median agent/.test(line))
  expect(
    broken.filter((line) => !/CPU|client/.test(line)),
    output,
  ).toEqual([])
  expect(last, output).toMatch(broken.length > 0 ? /^DOUBTFUL /m : /^PASSED /m)
}
