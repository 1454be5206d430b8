import { access } from 'node:fs/promises'
import { expect, it, vi } from 'vitest'
import { run } from '../../../src/cli/arguments/command-table.ts'
import { fittedExample } from '../../../src/cli/launch/quickstart.ts'

vi.mock('node:fs/promises', async (actual) => ({ ...(await actual<object>()), access: vi.fn() }))

it.each([
  ['ENOENT', 'paceline'],
  ['EACCES', `paceline-of-${process.getuid?.()}`],
])('the quickstart avoids only a folder of another user (%s)', async (code, name) => {
  vi.mocked(access).mockRejectedValue({ code })
  expect(await fittedExample(run.schema.parse({}).options)).toContain(`/tmp/${name}/quickstart/`)
})

it('another example moves with its commands, and a plan of the user stays as it is', async () => {
  vi.mocked(access).mockRejectedValue({ code: 'EACCES' })
  const fitted = (plan: string) => fittedExample(run.schema.parse({ plan }).options)
  const text = await fitted('examples/failover.yaml')
  expect(text).toContain(`args: [/tmp/paceline-of-${process.getuid?.()}/failover,`)
  expect(text).not.toContain('/tmp/paceline/')
  expect(await fitted('test/released/formats/1/quickstart/plan.yaml')).toBeNull()
})
