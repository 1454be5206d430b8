/** A plan keeps other plans away from its objects. */

import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { keysBelow, startStorage } from '../io/stores/s3-servers.ts'
import { Cluster, type Program } from './cluster.ts'

function planOn(target: string, duration: string): string {
  return `
target: ${target}
barrier: { type: best_effort }
stages:
  - { name: check, type: validation }
  - { name: fill, type: prepare, ensure_objects: [{ base_uri: set/, count: 10, size: 1KiB }] }
  - { name: load, type: execute, duration: ${duration}, io_rate: 20, workload: [{ op: get, path: "set/*" }] }
  - { name: clean, type: cleanup, remove_folders: true }
`
}

/** Each temp folder has its own mesh, even with the same run ID. */
function run(cluster: Cluster, plan: string, ...flags: string[]): Program {
  writeFileSync(`${cluster.folder}/plan.yaml`, plan)
  return cluster.command(['run', 'plan.yaml', '--agents', '2', ...flags], { env: { TMPDIR: cluster.folder } })
}

it.each(['files', 'object storage'])(
  'on %s, no other plan deletes under a running one',
  { timeout: 180_000 },
  async (kind) => {
    await using own = await Cluster.create()
    await using other = await Cluster.create()
    const bucket = kind === 'files' ? null : await startStorage()
    const plan = planOn(bucket?.base ?? own.target, '1h')
    const names = async (): Promise<string[]> =>
      bucket === null ? readdirSync(`${own.folder}/data/set`) : await keysBelow(bucket)

    const running = run(own, plan, '--run-id', own.runId)
    await running.says('(load): started')

    for (const flags of [['--cleanup-run', own.runId], []]) {
      // Under best_effort it goes on after its failed validation, so its cleanup has to respect the lock too.
      const second = run(other, planOn(bucket?.base ?? own.target, '200ms'), ...flags)
      expect((await second.ended).code).not.toBe(0)
      expect((second.stdout + second.stderr).replace(/\s+/g, ' ')).toContain(`Run ${own.runId} is using the objects`)
      expect(await names()).toHaveLength(11)
    }

    running.kill('SIGINT')
    await running.ended
    expect(await names()).toHaveLength(10)
  },
)

it('the lock keeps no folder that the cleanup is to remove', async () => {
  await using cluster = await Cluster.create()
  await run(cluster, planOn(cluster.target, '200ms')).ended

  expect(existsSync(`${cluster.folder}/data`)).toBe(false)
})
