/** A mount whose server doesn't answer never holds the command. */

import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'
import { bindfs, freeze, hasBindfs } from '../io/kinds/consistency/bindfs.ts'
import { Cluster, hasDeno } from './cluster.ts'

async function mountIn({ folder }: Cluster): Promise<{ mount: string; server: number }> {
  // The cluster removes its own folder while the mount is still dead.
  const mount = path.join(tempFolder(), 'mount')
  return { mount, server: await bindfs(path.join(folder, 'data'), mount) }
}

describe.skipIf(!hasBindfs)('a dead mount (needs root)', () => {
  it('is refused after a wait that is announced, and Ctrl-C ends that wait', async () => {
    await using cluster = await Cluster.create()
    const { mount, server } = await mountIn(cluster)
    await freeze(server)
    const patient = cluster.command(['check', mount])
    const hurried = [
      cluster.command(['profile', mount], { runtime: hasDeno ? 'deno' : 'node' }),
      cluster.command(['run', '--out', path.join(mount, 'results')]),
      cluster.command(['run', path.join(mount, 'plan.yaml')]),
      cluster.command(['validate', path.join(mount, 'plan.yaml')]),
      cluster.command(['node', '--run-id', cluster.runId, '--no-mdns', '--allow', `file://${mount}/data`]),
      cluster.command(['replay', path.join(mount, 'log.tsv')]),
    ]
    for (const program of hurried) {
      await program.says(`Waiting up to 15 s for the file system of ${mount}`)
      program.kill('SIGINT')
      expect((await program.ended).code, program.stderr).toBe(130)
    }
    expect((await patient.ended).code).toBe(2)
    expect(patient.stderr).toContain(`the file system of ${mount} doesn't answer. Check its server [MOUNT_HANGS]`)
  })

  it('is given up if the job file of a plan is on it', async () => {
    await using cluster = await Cluster.create()
    const { mount, server } = await mountIn(cluster)
    writeFileSync(path.join(cluster.folder, 'plan.yaml'), `stages: [{ type: fio, job_file: "${mount}/job.fio" }]`)
    await freeze(server)

    const program = cluster.command(['validate', 'plan.yaml'])
    expect((await program.ended).code).toBe(2)
    expect(program.stderr).toContain(`${mount}/job.fio: its file system gave no answer for 15 s`)
  })

  it('leaves the objects of verify unchecked', async () => {
    await using cluster = await Cluster.create()
    const { mount, server } = await mountIn(cluster)
    const stages = [{ type: 'integrity', duration: '300ms', objects: 2, size: '4KiB', settle: '100ms' }]
    writeFileSync(path.join(cluster.folder, 'plan.yaml'), JSON.stringify({ target: `file://${mount}/`, stages }))
    const run = cluster.command(['run', 'plan.yaml', '--agents', '1', '--json'])
    await run.ended
    await freeze(server)
    const verify = cluster.command(['verify', JSON.parse(run.stdout).results, '--wait', '1', '--json'])
    expect((await verify.ended).code, verify.stderr).toBe(1)
    expect(verify.stdout).toContain("the file system doesn't answer")
  })

  it('lets the second Ctrl-C end a run, which names the folder that it leaves', async () => {
    await using cluster = await Cluster.create()
    const { mount, server } = await mountIn(cluster)
    const program = cluster.command(['check', mount, '--one-mount', '--agents', '2', '--duration', '50s'])
    const folders = () => readdirSync(path.join(cluster.folder, 'data')).filter((name) => name.startsWith('paceline-'))
    await program.says('(consistency): started')
    await cluster.until('the check has its folder', () => folders().length > 0)
    await freeze(server)
    const again = setInterval(() => program.stderr.includes("couldn't be removed") || program.kill('SIGINT'), 700)
    await program.ended.finally(() => clearInterval(again))
    expect(program.end?.code).toBe(130)
    expect(program.stderr).toContain(`rm -rf ${path.join(mount, folders()[0] ?? '')}`)
  })
})
