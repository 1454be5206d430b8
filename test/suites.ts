/** A suite's name says where it runs: `NAME[.MARK...].test.ts`, such as `error-limits.timed.gate.test.ts`. test/README.md has the marks. */

import { globSync } from 'node:fs'
import path from 'node:path'

/** Each kind is a project of Vitest, and a suite has one kind. */
export const KINDS = ['short', 'medium', 'long', 'mocks', 'timed', 'compute', 'alone', 'logins'] as const
export const MARKS = [...KINDS, 'gate', 'no-addons'] as const

export type Kind = (typeof KINDS)[number]
export type Mark = (typeof MARKS)[number]

const ROOT = new URL('..', import.meta.url)
const LONG_FOLDERS = /^test\/(e2e|hosts|clusters)\//

/** All suites, by their paths from the root of the repository. */
export const allSuites = (): string[] => globSync('test/**/*.test.ts', { cwd: ROOT }).sort()

export const marksOf = (file: string): string[] => path.basename(file).split('.').slice(1, -2)

export const hasMark = (file: string, mark: Mark): boolean => marksOf(file).includes(mark)

export function kindOf(file: string): Kind {
  return KINDS.find((kind) => hasMark(file, kind)) ?? (LONG_FOLDERS.test(file) ? 'long' : 'short')
}

export const isInGate = (file: string): boolean => ['short', 'medium'].includes(kindOf(file)) || hasMark(file, 'gate')
