/** Text files from Windows: with a byte-order mark, or in UTF-16. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { readToken } from '../../../src/agent/live/token.ts'
import { listedHosts } from '../../../src/cli/launch/ssh/maker.ts'
import { readEnvironment } from '../../../src/cli/session/env-file.ts'
import { readSecret } from '../../../src/cli/session/mesh-options.ts'
import { sayThrough } from '../../../src/cli/terminal/say.ts'
import { generateSecret } from '../../../src/mesh/mod.ts'
import { readPlanFile } from '../../../src/plan/mod.ts'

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
    writeFileSync(`${folder}/${name}`, encode(text), { mode: 0o600 })
    return `${folder}/${name}`
  }

  it('--env-file gives all variables', async () => {
    const file = fileWith('x.env', 'AWS_ENDPOINT_URL=http://127.0.0.1:9000\r\nNAME=Zoë\r\n')
    expect(await readEnvironment(file)).toEqual({ AWS_ENDPOINT_URL: 'http://127.0.0.1:9000', NAME: 'Zoë' })
  })

  it('--env-file takes the lines of sh, cmd and PowerShell', async () => {
    const lines = [
      ...[
        '# note',
        '@echo off',
        'REM note',
        '',
        '  export A="1 # 1" # note',
        'set B=a=b#c ',
        'SET "C=x y"',
        'set D="4"',
        'setx E 5',
      ],
      ...['$env:F="http://x"', "$Env:G = 'a$b';", 'H="two', 'set I=lines"', 'J=', 'K = 6 # note'],
    ]
    expect(await readEnvironment(fileWith('x.env', lines.join('\r\n')))).toEqual({
      ...{
        A: '1 # 1',
        B: 'a=b#c',
        C: 'x y',
        D: '4',
        E: '5',
        F: 'http://x',
        G: 'a$b',
        H: 'two\nset I=lines',
        J: '',
        K: '6',
      },
    })
  })

  it.each(['KEY: hidden', 'setenv KEY hidden', '$env:KEY="$hidden"', '[hidden]'])(
    '--env-file refuses %s, without showing it',
    async (line) => {
      const file = fileWith('x.env', `A=1\n${line}\nB=2\n`)
      const message = `${file}:2: this line sets no variable. Write it as NAME=value, or start it with #`
      await expect(readEnvironment(file)).rejects.toMatchObject({ code: 'ENV_FILE', message })
    },
  )

  it('--env-file keeps a # inside a value, as sh and Docker do', async () => {
    const lines = ['A=ab#cd', 'export B=#cd # note', 'C= # note', 'D="a#b"; # note', 'E=a=b#', "F=it's#x"]
    expect(await readEnvironment(fileWith('x.env', lines.join('\n')))).toEqual({
      A: 'ab#cd',
      B: '#cd',
      C: '',
      D: 'a#b',
      E: 'a=b#',
      F: "it's#x",
    })
  })

  it('--env-file notes the values that a shell would replace, without showing them', async () => {
    const said: string[] = []
    sayThrough((text) => said.push(text))
    onTestFinished(() => sayThrough(null))

    const replaced = ['A=$hidden', 'export B="a$(hidden)"', `C=a$\{hidden}`]
    const literal = ["D='$hidden'", 'E=a$hidden', '# F=$hidden', 'G=1 # $(hidden)']
    await readEnvironment(fileWith('x.env', [...replaced, ...literal].join('\n')))

    expect(said.map((text) => /x\.env:(\d)/.exec(text)?.[1])).toEqual(['1', '2', '3'])
    expect(said.join()).not.toContain('hidden')
  })

  it.each(['KEY="a"#hidden', 'KEY="a\\"hidden"', "export KEY='a' B='hidden'", '$env:KEY=a#hidden'])(
    '--env-file refuses %s instead of losing its end',
    async (line) => {
      const file = fileWith('x.env', `A=1\n${line}\nB=2\n`)
      const message = expect.stringMatching(/^(?!.*hidden).*x\.env:2: /)
      await expect(readEnvironment(file)).rejects.toMatchObject({ code: 'ENV_FILE', message })
    },
  )

  it.each(['export B=1 C=hidden', 'B=1\tC=hidden', 'export B=; export C=hidden'])(
    '--env-file refuses %s instead of making it one value',
    async (line) => {
      const file = fileWith('x.env', `A=-a --b=1 # C=2\n${line}\n`)
      const message = expect.stringMatching(/^(?!.*hidden).*x\.env:2: this line seems to set several variables/)
      await expect(readEnvironment(file)).rejects.toMatchObject({ code: 'ENV_FILE', message })
    },
  )

  it('--secret-file gives the key', async () => {
    const key = generateSecret()
    const read = await readSecret(fileWith('run.key', key.replaceAll('\n', '\r\n')))
    expect(Buffer.from(read ?? []).toString()).toBe(key.trim())
  })

  it('a file that is far too large is refused', async () => {
    const file = fileWith('large', 'x'.repeat(2 ** 21))
    for (const read of [readEnvironment, readSecret, readToken])
      await expect(read(file)).rejects.toThrow('larger than 1 MiB')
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
