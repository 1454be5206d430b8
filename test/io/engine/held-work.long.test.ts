/** The work beside a lane's operations keeps to the lease too. */

import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Lease, now, sleep } from '../../../src/io/mod.ts'
import { allowing, context, countOf, op, operations, runStage, tempFolder, validation } from '../helpers.ts'
import { createTestEngine } from '../test-plan.ts'

const { signal } = new AbortController()

function leasedEngine() {
  const folder = tempFolder()
  const lease = new Lease()
  const engine = createTestEngine(allowing(folder), { lease })
  onTestFinished(() => engine.close())
  return { folder, lease, engine }
}

it('a listing reads no folder until the lease is renewed', async () => {
  const { folder, lease, engine } = leasedEngine()
  const stage = await engine.arm(operations([op('get', `file://${folder}/*`)], 5, { opTimeoutMs: 1000 }), context())
  lease.renew(now())
  const listed = stage.finishArming({ signal })
  await sleep(3000)

  writeFileSync(`${folder}/late`, 'data')
  lease.renew(Number.POSITIVE_INFINITY)
  await listed
  expect(countOf(await stage.run({ startAt: now(), signal }), 'get')).toMatchObject({ count: 5, errors: 0 })
})

it('a validation whose lease ends begins no further check', async () => {
  const { folder, lease, engine } = leasedEngine()
  const targets = ['first', 'second'].map((name) => ({ uri: `file://${folder}/${name}/`, writes: true }))
  const lapse = vi.spyOn(lease, 'hasLapsed', 'get').mockImplementation(() => existsSync(`${folder}/first`))
  const ended = runStage(engine, { ...validation('', true), targets })
  await expect.poll(() => lease.hasLapsed, { timeout: 20_000 }).toBe(true)
  await sleep(500)
  expect(existsSync(`${folder}/second`)).toBe(false)

  lapse.mockRestore()
  expect((await ended).status).toBe('ok')
  expect(existsSync(`${folder}/second`)).toBe(true)
})

it.each([
  ['the C module', []],
  ['JavaScript', ['--no-addons']],
])(
  'a stopped put of %s only removes its file with a lease',
  (_, flags) => {
    const script = fileURLToPath(new URL('../lanes/stopped-put.ts', import.meta.url))
    const printed = execFileSync(process.execPath, [...flags, script, tempFolder()], {
      encoding: 'utf8',
      timeout: 25_000,
    })
    expect(JSON.parse(printed)).toEqual({ leased: 0, lapsed: 1 })
  },
  30_000,
)
