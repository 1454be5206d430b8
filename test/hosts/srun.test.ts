/** Two tasks of srun on hosts with their own disks. The environment stands in for Slurm. */

import { mkdirSync } from 'node:fs'
import { expect, it } from 'vitest'
import { Cluster } from '../e2e/cluster.ts'
import { HostNetwork, whyNoNamespaces } from './netns.ts'

/** The mounts only exist for this task. No `rm` can remove a mount point. */
const OWN_DISK = 'mount --bind "$DISK" "$DATA" && exec "$@"'
const BUSY_DISK = `mount --bind "$DISK" "$DATA" || exit
(until cd "$DATA"/paceline-* 2> /dev/null; do kill -0 $$ || exit; sleep 0.05; done; mkdir busy; mount -t tmpfs busy busy) &
exec "$@"`

it.skipIf(whyNoNamespaces() !== null).each([
  { what: 'is gone from all nodes', script: OWN_DISK, stays: false },
  { what: 'stays on the second node', script: BUSY_DISK, stays: true },
])(
  'the first task knows before its verdict that the folder of a load $what',
  async ({ script, stays }) => {
    await using network = HostNetwork.create({ hosts: 2 })
    await using cluster = await Cluster.create()
    const data = `${cluster.folder}/data`
    mkdirSync(data, { recursive: true })
    await cluster.command(['keygen', 'key']).ended

    const nodes = network.hosts.map(({ address }) => address)
    const line = ['load', data, 'put', '--size', '4k', '--duration', '1s', '--io-rate', '50', '--secret-file', 'key']
    const start = (at: number, mounts: string) => {
      const step = { SLURM_JOB_ID: '1', SLURM_STEP_ID: '0', SLURM_STEP_NODELIST: nodes.join() }
      const task = { SLURM_NODEID: `${at}`, SLURM_PROCID: `${at}`, SLURM_LOCALID: '0' }
      const env = {
        ...step,
        ...task,
        DATA: data,
        DISK: `${cluster.folder}/disk${at}`,
        TMPDIR: `${cluster.folder}/temp${at}`,
      }
      for (const folder of [env.DISK, env.TMPDIR]) mkdirSync(folder)
      const prefix = ['ip', 'netns', 'exec', network.host(at).namespace, 'sh', '-c', mounts, 'sh']
      return cluster.command(line, { prefix, env })
    }
    const [first, second] = [start(0, OWN_DISK), start(1, script)]
    await Promise.all([first.ended, second.ended])

    const text = first.stdout + first.stderr
    const said = text.replace(/\s+/g, ' ')
    expect(text, second.stderr).toMatch(stays ? /^DOUBTFUL/m : /^PASSED/m)
    expect(said.includes(`couldn't be removed from ${nodes[1]}. To remove it, run this there: rm -rf ${data}/`)).toBe(
      stays,
    )
    expect(said.includes('Could not remove paceline-')).toBe(stays)
    expect(said).not.toContain('No word')
  },
  120_000,
)
