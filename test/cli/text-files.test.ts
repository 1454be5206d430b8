/** Text files from Windows: with a byte-order mark, or in UTF-16. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readEnvironment } from '../../src/cli/commands/env-file.ts'
import { listedHosts } from '../../src/cli/commands/launchers.ts'
import { readToken } from '../../src/cli/live/token.ts'
import { readPlanFile } from '../../src/cli/plan/mod.ts'

const MARK = '\ufeff'

function swapped(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16()
}

const encodings: readonly (readonly [string, (text: string) => Buffer])[] = [
  ['UTF-8', (text) => Buffer.from(text)],
  ['UTF-8 with a mark', (text) => Buffer.from(MARK + text)],
  ['UTF-16 with a mark', (text) => Buffer.from(MARK + text, 'utf16le')],
  ['UTF-16 without a mark', (text) => Buffer.from(text, 'utf16le')],
  ['UTF-16, high bytes first', (text) => swapped(MARK + text)],
  ['UTF-16, high bytes first, without a mark', swapped],
]

describe.each(encodings)('%s', (_, encode) => {
  function fileWith(name: string, text: string): string {
    const folder = mkdtempSync(path.join(tmpdir(), 'paceline-text-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(`${folder}/${name}`, encode(text))
    return `${folder}/${name}`
  }

  it('--env-file gives all variables', async () => {
    const file = fileWith('x.env', 'AWS_ENDPOINT_URL=http://127.0.0.1:9000\r\nNAME=Zoë\r\n')
    expect(await readEnvironment(file)).toEqual({ AWS_ENDPOINT_URL: 'http://127.0.0.1:9000', NAME: 'Zoë' })
  })

  it('--hosts-file gives all hosts', async () => {
    const hostsFile = fileWith('hosts.txt', 'host1\r\nhost2 # slow\r\n')
    expect(await listedHosts({ hosts: null, hostsFile })).toEqual(['host1', 'host2'])
  })

  it('--http-token-file gives the token', async () => {
    expect(await readToken(fileWith('token', '0123456789abcdef\r\n'))).toBe('0123456789abcdef')
  })

  it('a plan and its job file are read', async () => {
    const job = fileWith('x.fio', '[grüße]\nsize=1m\nrw=read\ndirectory=/tmp/x\n')
    const plan = fileWith('x.yaml', `distributed: { stages: [{ order: 1, type: fio, job_file: ${job} }] }\n`)
    expect((await readPlanFile(plan)).yaml).toContain('[grüße]')
  })
})
