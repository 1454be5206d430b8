import { access } from 'node:fs/promises'
import { expect, it, vi } from 'vitest'
import { run } from '../../../src/cli/arguments/command-table.ts'
import { fittedQuickstart } from '../../../src/cli/launch/quickstart.ts'

vi.mock('node:fs/promises', async (actual) => ({ ...(await actual<object>()), access: vi.fn() }))

it.each([
  ['ENOENT', 'paceline'],
  ['EACCES', `paceline-of-${process.getuid?.()}`],
])('the quickstart avoids only a folder of another user (%s)', async (code, name) => {
  vi.mocked(access).mockRejectedValue({ code })
  expect(await fittedQuickstart(run.schema.parse({}).options)).toContain(`/tmp/${name}/quickstart/`)
})
