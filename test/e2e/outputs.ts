import { expect } from 'vitest'

/** For the output of a load without a fixed rate. Other tests may saturate the CPUs, so that is the one problem that it may have. */
export function expectCompleted(output: string): void {
  const broken = new Set(output.match(/\w+(?= +broken )/g))
  const lacksRoom = broken.delete('client_had_room')
  expect([...broken], output).toEqual([])
  expect(output).toMatch(lacksRoom ? /^plan 1 completed with problems$/m : /^plan 1 completed$/m)
}
