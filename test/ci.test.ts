/** In CI, .ci/run fails if a program that tests need is missing. It runs here with stand-ins for all programs. */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

const script = new URL('../.ci/run', import.meta.url).pathname
const NEEDED = {
  spin: 'spin is missing',
  chromium: 'chromium is missing',
  minio: 'MinIO could not',
  prometheus: 'Prometheus could not',
  'azurite-blob': 'Azurite could not',
}
/** The first step after the installations prints this and ends the script. */
const REACHED = 'reached the tests'

function runWithout(missing: string, CI: string): { status: number | null; said: string } {
  const bin = mkdtempSync(path.join(tmpdir(), 'paceline-ci-'))
  onTestFinished(() => rmSync(bin, { recursive: true }))
  const standIn = (name: string, body: string) =>
    writeFileSync(path.join(bin, name), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
  for (const name of ['dirname', 'head', 'mktemp', 'rm']) {
    symlinkSync(spawnSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).stdout.trim(), path.join(bin, name))
  }
  for (const name of [...Object.keys(NEEDED), 'cc', 'fio', 'bindfs', 'xfs_io', 'sfdisk'])
    if (name !== missing) standIn(name, '')
  standIn('node', `echo ${bin}/node`)
  standIn('deno', '')
  standIn('id', 'echo 1000')
  standIn('timeout', 'exit 1')
  standIn('npm', `echo ${REACHED}; exit 9`)
  const { status, stdout, stderr } = spawnSync('/bin/bash', [script], { env: { PATH: bin, CI }, encoding: 'utf8' })
  return { status, said: stdout + stderr }
}

it.each(Object.entries(NEEDED))('without %s it fails in CI, and continues elsewhere', (program, message) => {
  expect(runWithout(program, 'true')).toEqual({ status: 1, said: expect.stringContaining(message) })
  expect(runWithout(program, '').said).toContain(REACHED)
})

it('with all programs it continues in CI', () => {
  expect(runWithout('', 'true').said).toContain(REACHED)
})
