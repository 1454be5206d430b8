/** Programs that use the packages instead of the command line. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { Cluster, hasDeno, Program } from './cluster.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const mesh = path.join(root, 'src/mesh/mod.ts')
const PROGRAM = `
import { createMesh } from ${JSON.stringify(mesh)}
const options = { runId: 'r1', listen: [], join: [], secret: null, mdns: false, rendezvousDir: null }
const mesh = await createMesh({ ...options, name: 'a', role: 'agent', version: '0.0.0' })
await mesh.leave()
console.log('left')
`

it.each(hasDeno ? (['node', 'deno'] as const) : (['node'] as const))(
  'a program on %s ends by itself after it has left the mesh',
  async (runtime) => {
    await using cluster = await Cluster.create()
    const script = path.join(cluster.folder, 'program.ts')
    await writeFile(script, PROGRAM)
    const program = cluster.command([], {
      runtime,
      script,
      denoFlags: ['-A', '--config', path.join(root, 'deno.json')],
    })
    expect({ ...(await program.ended), said: program.stdout }).toEqual({ code: 0, signal: null, said: 'left\n' })
  },
)

/** Meets without end, and prints who was there. */
const MEMBER = `
import { joinGroup } from ${JSON.stringify(path.join(root, 'src/mod.ts'))}
const [name, size] = process.argv.slice(2)
const group = await joinGroup('members', { name, size: Number(size) })
try {
  for (;;) {
    const { members, lost } = await group.meet(name)
    console.error([...members, ...lost.map(({ name, reason }) => name + ' ' + reason)].join())
  }
} catch (error) {
  console.log(error.code)
}
`

describe('a group', () => {
  let cluster: Cluster
  beforeEach(async () => {
    cluster = await Cluster.create()
    await writeFile(path.join(cluster.folder, 'member.ts'), MEMBER)
  })
  const members: Program[] = []
  afterEach(async () => {
    for (const member of members) member.kill('SIGKILL')
    await Promise.all(members.splice(0).map(({ ended }) => ended))
    await cluster[Symbol.asyncDispose]()
  })

  function start(name: string, size: number): Program {
    const options = { cwd: cluster.folder, env: { ...process.env, TMPDIR: cluster.folder } }
    const member = new Program([process.execPath, 'member.ts', name, `${size}`], options)
    members.push(member)
    return member
  }

  it('continues without members that are killed or suspended, and takes restarted ones in', async () => {
    const [a, b, c, d] = ['a', 'b', 'c', 'd'].map((name) => start(name, 4)) as [Program, Program, Program, Program]
    await a.says('a,b,c,d\n')
    b.kill('SIGKILL')
    await Promise.all([a, c, d].map((member) => member.says('a,c,d,b lost\n')))
    d.kill('SIGSTOP')
    await Promise.all([a, c].map((member) => member.says('a,c,d lost\n')))
    d.kill('SIGCONT')
    expect({ ...(await d.ended), said: d.stdout }).toMatchObject({ code: 0, said: 'EXCLUDED\n' })
    const again = start('b', 4)
    await Promise.all([a, c, again].map((member) => member.says('a,b,c\n')))
  })

  it('never goes on without a majority', async () => {
    const a = start('a', 2)
    const b = start('b', 2)
    await a.says('a,b\n')
    b.kill('SIGKILL')
    expect({ ...(await a.ended), said: a.stdout }).toMatchObject({ code: 0, said: 'NO_MAJORITY\n' })
  })
})
