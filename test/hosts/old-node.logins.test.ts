/** From a fresh clone to a run on other hosts, on a machine with an old Node, the npm of its time, and no libatomic. */

import { execFileSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { hasMicromamba, type Machine, machineWith, NOBODY_ID, type } from './old-machine.ts'
import { SshHosts, whyNoSsh } from './ssh-hosts.ts'

async function followReadme(machine: Machine): Promise<void> {
  const demo = await type(machine, 'npm start')
  expect(demo).toContain('Killed the leader')
  expect(demo).not.toContain('Could not')

  const tests = await type(machine, 'npm test -- test/work/results/histogram.test.ts')
  expect(tests).not.toMatch(/npm warn/i)
  expect(await type(machine, 'npm run setup')).not.toContain('Installing')
  expect(await type(machine, 'git status --porcelain')).toBe('')
  // The library is really missing.
  expect(await type(machine, '! node_modules/node/bin/node --version')).toContain('libatomic')

  // This network has no registry.
  await using hosts = await SshHosts.create(1)
  execFileSync('chown', [String(machine.userId), '.', 'key', 't'], { cwd: hosts.folder })
  const load = 'paceline load /tmp stat --count 4 --duration 1s --io-rate 20 --hosts h1'
  const { code, text } = await hosts.start(machine.wordsFor(`PATH=${hosts.folder}/bin:$PATH ${load}`), []).ended
  expect(code, text).toBe(0)
}

describe.skipIf(whyNoSsh() !== null || !hasMicromamba)('a fresh clone', { timeout: 900_000 }, () => {
  it('works with Node 12.16, which has no ES modules', async () => {
    await followReadme(await machineWith('12.16'))
  })

  it.for(['12.22', '16', '24'])('works with Node %s', { tags: ['soak'] }, async (version) => {
    await followReadme(await machineWith(version))
  })

  it("works with Node 18, for a user who isn't root", { tags: ['soak'] }, async () => {
    await followReadme(await machineWith('18', NOBODY_ID))
  })

  it('works with Node 20, after two setups at once and an update', { tags: ['soak'] }, async () => {
    const machine = await machineWith('20')
    const outputs = await Promise.all([type(machine, 'npm run setup'), type(machine, 'node scripts/setup.cjs')])
    expect(outputs.filter((text) => text.includes('Installing dependencies'))).toHaveLength(1)

    const outdate = `sed -i 's/"version": "/&0/' node_modules/.package-lock.json`
    expect(await type(machine, `${outdate} && npm run setup`)).toContain('Installing dependencies')
    await followReadme(machine)
  })
})
