/** A bundler can break a module that is only loaded on demand, and no start would show that. */

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { ROOT } from './e2e/shipped/forms.ts'
import { LOADED_FOR_CREDENTIALS, USES } from './e2e/shipped/on-demand.ts'

const ON_DEMAND = /\bimport\(\s*'?([^')]+)|createRequire\([^)]*\)\('([^']+)/g

it('test/e2e/shipped/on-demand.ts has a command for each module that is loaded on demand', () => {
  const loaded = globSync('**/*.ts', { cwd: `${ROOT}/src` }).flatMap((file) =>
    [...readFileSync(`${ROOT}/src/${file}`, 'utf8').matchAll(ON_DEMAND)]
      .map(([, imported, required]) => imported ?? required ?? '')
      .map((name) => (name.startsWith('.') ? path.join(path.dirname(file), name) : name)),
  )

  expect(new Set([...LOADED_FOR_CREDENTIALS, ...USES.flatMap(({ loads }) => loads)])).toEqual(new Set(loaded))
})
