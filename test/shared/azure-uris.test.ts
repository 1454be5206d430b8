import { expect, it } from 'vitest'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { resolveContainment } from '../../src/io/mod.ts'
import { isAllowed } from '../../src/io/system/containment.ts'
import { parsePlan } from '../../src/plan/mod.ts'
import { uriFault } from '../../src/shared/uri.ts'

const SHORT = 'az://account/container/'
const LONG = 'az://account.blob.core.windows.net/container/'

it('gives a plan the same work with either form of an Azure URI', () => {
  const worksOf = (target: string, base: string) => {
    const prepare = { ensure_objects: [{ base_uri: `${base}set/`, count: 1, size: 1 }], cleanup: true }
    const plan = parsePlan(JSON.stringify({ target, prepare, workload: [{ op: 'delete', path: `${target}set/*` }] }))
    return plan.stages.map((stage) => stage.workFor('a'))
  }
  expect(worksOf(LONG, SHORT)).toEqual(worksOf(SHORT, SHORT))
  expect(worksOf(SHORT, LONG)).toEqual(worksOf(SHORT, SHORT))
  expect(() => parsePlan('target: 5')).toThrow('target')
})

it('allows either form with either form, and no other host', () => {
  for (const prefix of [SHORT, LONG]) {
    const containment = resolveContainment([prefix], false)
    const uris = [`${SHORT}a`, `${LONG}a`, LONG.replace('account', 'other')]
    expect(uris.map((uri) => isAllowed(uri, containment))).toEqual([true, true, false])
  }
  expect(uriFault('az://account.blob.core.windows.net.example/container/')).toContain('write az://account/container')
})

it.each([
  ['profile', LONG],
  ['verify', 'dir', '--target', LONG],
  ['replay', 'log', '--target', LONG],
])('%s takes the long form', (...words) => {
  expect(parseCommandLine(words, {})).toMatchObject({ options: { target: SHORT } })
})
