/** A plan keeps other plans away from its objects. */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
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

it('a reader that is stopped keeps its objects, and one that is killed frees them', { timeout: 180_000 }, async () => {
  await using own = await Cluster.create()
  await using other = await Cluster.create()
  const alone = (cluster: Cluster, duration: string, ...flags: string[]): Program => {
    const prepare = `{ cleanup: ${cluster === other}, ensure_objects: [{ base_uri: set/, count: 10, size: 1KiB }] }`
    const load = `duration: ${duration}, io_rate: 20, workload: [{ op: get, path: "set/*" }]`
    writeFileSync(`${cluster.folder}/plan.yaml`, `{ target: "${own.target}", prepare: ${prepare}, ${load} }`)
    return cluster.command(['run', 'plan.yaml', '--agents', '1', ...flags], { env: { TMPDIR: cluster.folder } })
  }
  const folder = `${own.folder}/data/set`
  await alone(own, '1h', '--prepare-only').ended
  const reader = alone(own, '1h', '--skip-prepare')
  await reader.says('execute): started')
  const lock = () => readdirSync(folder).find((name) => name.startsWith('.paceline-in-use-read'))
  await expect.poll(lock, { timeout: 30_000 }).toBeDefined()
  const pid = Number(readFileSync(`${folder}/${lock()}`, 'utf8').split('\n')[1]?.split(' ')[1])

  process.kill(pid, 'SIGSTOP')
  try {
    // Longer than a living run needs to renew its lock.
    await sleep(7500)
    const second = alone(other, '200ms')
    expect((await second.ended).code).not.toBe(0)
    expect((second.stdout + second.stderr).replace(/\s+/g, ' ')).toContain(`Its process ${pid} on this host is paused`)
    expect(readdirSync(folder)).toHaveLength(11)
  } finally {
    process.kill(pid, 'SIGKILL')
  }

  const third = alone(other, '200ms')
  expect((await third.ended).code, third.stdout + third.stderr).toBe(0)
  expect(existsSync(folder) ? readdirSync(folder) : []).toEqual([])
})

it('the lock keeps no folder that the cleanup is to remove', async () => {
  await using cluster = await Cluster.create()
  await run(cluster, planOn(cluster.target, '200ms')).ended

  expect(existsSync(`${cluster.folder}/data`)).toBe(false)
})
