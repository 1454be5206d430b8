/** The commands in docs/guide/many-hosts.md and examples/launchers work on three hosts as written. */

import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { copyFile, mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { readmeNodeLines } from '../docs/readme.ts'
import { whyNoNamespaces } from './netns.ts'
import { root, StageSet } from './stage-set.ts'

const launchers = path.join(root, 'examples/launchers')
const HOSTS = ['host1', 'host2', 'host3']
const skipped = whyNoNamespaces()

/** The guide's lines for nodes, each with the host that runs it. */
function typedLines(set: StageSet): { who: string; line: string }[] {
  return readmeNodeLines.flatMap(({ who, line }) => {
    if (who === 'laptop') return { who, line }
    // All hosts of the test have one host name, so a node's default name wouldn't tell them apart.
    return HOSTS.map((host) => ({
      who: host,
      line: `${line.replace('file:///mnt/bench/', set.target)} --name ${host}`,
    }))
  })
}

function expectResults(set: StageSet, home: string): void {
  const [result = ''] = readdirSync(path.join(set.homeOf(home), 'results'))
  const summary = readFileSync(path.join(set.homeOf(home), 'results', result, 'summary.json'), 'utf8')
  expect(JSON.parse(summary)).toMatchObject({ status: 'completed' })
}

describe.skipIf(skipped !== null)('on three hosts', () => {
  it('the commands of docs/guide/many-hosts.md work as they are written', async () => {
    await using set = await StageSet.create(3)
    const typed = typedLines(set)
    expect(typed.length).toBeGreaterThanOrEqual(6)
    const met: Promise<void>[] = []
    for (const { who, line } of typed) {
      if (who !== 'laptop') {
        const peer = set.start(who, `exec ${line}`)
        let text = ''
        met.push(
          new Promise((resolve) => {
            peer.stdout?.setEncoding('utf8').on('data', (more: string) => {
              text += more
              if ((text.match(/"peer\.joined"/g)?.length ?? 0) >= 2) resolve()
            })
          }),
        )
        continue
      }
      await Promise.all(met)
      const { code, text } = await set.run(who, line)
      expect(code, `${line}\n${text}`).toBe(0)
      if (line.includes(' status ')) for (const host of HOSTS) expect(text).toContain(host)
    }
    expect((await stat(path.join(set.homeOf('host1'), 'run.key'))).mode & 0o077).toBe(0)
    for (const home of ['laptop', ...HOSTS]) expectResults(set, home)
  })
})

describe('the systemd unit', () => {
  const unit = readFileSync(path.join(launchers, 'paceline@.service'), 'utf8')

  it('starts a peer', () => {
    const [, line = ''] = /^ExecStart=\/usr\/bin\/env node \/opt\/paceline\/bin\/paceline\.js (.*)$/m.exec(unit) ?? []
    const [, flags = ''] = /PACELINE_FLAGS=(.*)$/m.exec(unit) ?? []
    const words = line.replaceAll('%i', 'demo').replaceAll('%H', 'host1').replace('$PACELINE_FLAGS', flags).split(' ')
    expect(parseCommandLine(words, {})).toMatchObject({
      name: 'node',
      options: { name: 'host1', secretFile: '${CREDENTIALS_DIRECTORY}/run.key', allow: ['file:///mnt/bench/'] },
    })
  })

  it.skipIf(spawnSync('systemd-analyze', ['--version']).status !== 0)('is what systemd understands', async () => {
    const folder = await mkdtemp(path.join(tmpdir(), 'paceline-unit-'))
    const file = path.join(folder, 'paceline@demo.service')
    await copyFile(path.join(launchers, 'paceline@.service'), file)
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', file], { encoding: 'utf8' })
    await rm(folder, { recursive: true })
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  })
})
