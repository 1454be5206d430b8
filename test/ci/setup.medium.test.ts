/** In CI, .ci/run fails if a program that tests need is missing. It runs here with stand-ins for all programs. */

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'

const script = readFileSync(new URL('../../.ci/run', import.meta.url), 'utf8')
const FROM_DEBIAN = /^programs='([^']+)'/m.exec(script)?.[1]?.match(/\S+(?=:)/g) ?? []
const SERVERS = ['minio', 'prometheus', 'promtool', 'prometheus-node-exporter', 'azurite-blob']
const REACHED = 'reached the tests'

function runWithout(missing: string, CI: string): { status: number | null; said: string } {
  const home = tempFolder()
  const standIn = (file: string, body = ''): void => {
    if (path.basename(file) === missing) return
    mkdirSync(path.dirname(`${home}/${file}`), { recursive: true })
    writeFileSync(`${home}/${file}`, `#!/bin/bash\n${body}\n`, { mode: 0o755 })
  }

  standIn('.ci/run', script)
  standIn('node_modules/deno/deno')
  standIn('bin/node', `case $1 in -e) echo "$0" ;; .ci/main.ts) echo ${REACHED} ;; esac`)
  standIn('bin/id', 'echo 1000')
  // Each installation fails.
  standIn('bin/timeout', 'exit 1')
  for (const name of [...FROM_DEBIAN, ...SERVERS]) standIn(`bin/${name}`)
  for (const name of ['dirname', 'ln', 'mkdir', 'rm']) {
    symlinkSync(execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim(), `${home}/bin/${name}`)
  }

  const env = { PATH: `${home}/bin`, HOME: home, CI }
  const { status, stdout, stderr } = spawnSync(`${home}/.ci/run`, { env, encoding: 'utf8' })
  return { status, said: stdout + stderr }
}

it.each(['spin', 'chromium', 'zsh', 'fish', 'deno', ...SERVERS])(
  'without %s it fails in CI, and continues elsewhere',
  (program) => {
    expect(runWithout(program, 'true')).toEqual({ status: 1, said: expect.stringContaining(`missing: ${program}.`) })
    expect(runWithout(program, '').said).toContain(REACHED)
  },
)

it('with all programs it continues in CI', () => {
  expect(runWithout('', 'true')).toEqual({ status: 0, said: expect.stringContaining(REACHED) })
})
