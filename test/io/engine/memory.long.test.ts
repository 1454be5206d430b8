import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'

/** There are millions of operations, so even a byte kept for each of them would show. */
it('memory does not grow with objects and operations (longer test: npm run bench -- memory)', async () => {
  const script = fileURLToPath(new URL('../../../bench/memory/main.ts', import.meta.url))
  const listings = ['--listed', '100000', '--deleted', '5000']
  const flags = ['--objects', '500000', '--seconds', '3', '--grow-mib', '40', ...listings]
  const { stdout } = await promisify(execFile)(process.execPath, [script, ...flags])
  const [prepare, execute, list, get, cleanup] = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  expect(prepare).toMatchObject({ stage: 'prepare', ops: 500_000 })
  expect(execute.ops).toBeGreaterThan(200_000)
  expect([list.ops, get.ops, cleanup.ops]).toEqual([1, 1000, 5000])
})
