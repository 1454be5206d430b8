/** docs/reference/troubleshooting.md explains every code and reason that the source has, and none that it has not. */

import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { CAUSES } from '../../src/criteria/mod.ts'
import { IO_ERROR_CODES } from '../../src/shared/io-errors.ts'

const root = path.resolve(import.meta.dirname ?? 'test/docs', '../..')
const page = readFileSync(path.join(root, 'docs/reference/troubleshooting.md'), 'utf8')
const sources = readdirSync(path.join(root, 'src'), { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => readFileSync(path.join(root, 'src', name), 'utf8'))

/** `new XError('CODE'`, `refuse(channel, 'CODE'`, `code: 'CODE'`, `code = 'CODE'`, a `?:` above `super(code`, and members of unions. */
const CODES =
  /(?:Error\(|refuse\(\w+,|\bcode(?::| =)|[?:](?=.*\n\s*super\(code,)|^\s*\|)\s*'([A-Z][A-Z0-9]*(?:_[A-Z0-9]+)*)'/gm

/** First words of the list items and table rows below a heading. */
function explained(heading: string): string[] {
  const section = page.split(/^## /m).find((text) => text.startsWith(`${heading}\n`)) ?? ''
  return [...section.matchAll(/^[-|] `(\w+)`/gm)].map(([, code = '']) => code)
}

/** Members of `export type NAME = | 'a' | 'b'`. */
function membersOf(type: string): string[] {
  const text =
    sources.map((source) => source.split(`export type ${type} =`)[1]).find((rest) => rest !== undefined) ?? ''
  const [union = ''] = text.split('\n\n')
  return [...union.matchAll(/\| '(\w+)'/g)].map(([, member = '']) => member)
}

describe('docs/reference/troubleshooting.md', () => {
  it('explains every error code, once', () => {
    const used = sources.flatMap((source) => [...source.matchAll(CODES)].map(([, code = '']) => code))
    // The causes of checks have codes too, and docs/reference/causes.md lists those.
    const errors = used.filter((code) => !Object.hasOwn(CAUSES, code) || CAUSES[code]?.severity !== undefined)
    const codes = new Set([...errors, ...Object.keys(IO_ERROR_CODES)])
    expect(codes.size).toBeGreaterThan(50)
    expect(explained('Errors by code').sort()).toEqual([...codes].sort())
  })

  it('explains every reason for which a message is rejected, once', () => {
    const reasons = new Set([...membersOf('RejectReason'), ...membersOf('RefuseReason')])
    expect(reasons.size).toBeGreaterThan(20)
    expect(explained('Rejected messages').sort()).toEqual([...reasons].sort())
  })
})
