/** Adds a kind to a copy of the sources, in the files that EXTENDING.md lists, and runs the new stage. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tempFolder } from '../io/helpers.ts'
import { messagesOf } from '../results/messages.ts'
import { files, tables } from './lookup-kind.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')

function addLookup(copy: string): void {
  for (const [name, code] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(copy, name)), { recursive: true })
    writeFileSync(path.join(copy, name), code)
  }
  for (const [name, { imports, rows }] of Object.entries(tables)) {
    const file = path.join(copy, name)
    const text = rows.reduce((code, [start, row]) => code.replace(start, `$& ${row}`), readFileSync(file, 'utf8'))
    writeFileSync(file, `${imports}\n${text}`)
  }
}

it('EXTENDING.md lists exactly the files that a new kind takes', () => {
  const guide = readFileSync(path.join(root, 'EXTENDING.md'), 'utf8')
  const [section = ''] = /## Adding a kind of stage\n.*?\n## /s.exec(guide) ?? []
  const listed = section
    .split('\n')
    .flatMap((line) => (line.startsWith('|') ? (line.match(/src\/[\w/]+\.ts/g) ?? []) : []))
  const changed = [...Object.keys(files), ...Object.keys(tables)]
  expect(listed.map((name) => name.replace('KIND', 'lookup')).sort()).toEqual(changed.sort())
})

it('a new kind compiles, runs, and shows everywhere', { timeout: 180_000 }, async () => {
  const copy = tempFolder()
  for (const name of ['src', 'bin', 'scripts', 'package.json', 'tsconfig.json']) {
    cpSync(path.join(root, name), path.join(copy, name), { recursive: true })
  }
  symlinkSync(path.join(root, 'node_modules'), path.join(copy, 'node_modules'))
  addLookup(copy)
  const run = (program: string, ...args: string[]): Promise<{ stdout: string; stderr: string; code?: number }> =>
    promisify(execFile)(program, args, { cwd: copy }).catch((error) => error)
  const paceline = (...args: string[]) => run(process.execPath, 'src/cli/main.ts', ...args)
  writeFileSync(
    path.join(copy, 'check.json'),
    JSON.stringify({ extends: './tsconfig.json', include: ['src/cli/main.ts'] }),
  )
  expect((await run(path.join(root, 'node_modules/.bin/tsc'), '-p', 'check.json', '--noEmit')).stdout).toBe('')

  const stage =
    '{ name: root, order: 1, type: lookup, path: absent, count: 50, repeat: 2, expect: { misses_below: 5 } }'
  writeFileSync(path.join(copy, 'plan.yaml'), `distributed: { stages: [${stage}] }`)
  expect((await paceline('validate', 'plan.yaml')).stdout).toContain('lookup, 50 lookups per agent, 2 runs')
  const ran = await paceline('run', 'plan.yaml', '--agents', '2', '--out', 'out', '--json')
  expect(ran.code, ran.stderr).toBe(7)
  const { summary, results } = JSON.parse(ran.stdout)
  expect(summary).toMatchObject({ verdict: 'not_met', answers: [{ name: 'root', type: 'lookup', sequences: [1, 2] }] })
  // The metric of the first expectation is the headline.
  expect(summary.answers[0].metrics.slice(0, 2)).toMatchObject([{ name: 'misses' }, { name: 'p50', op: 'stat' }])
  expect(summary.stages[0]).toMatchObject({
    type: 'lookup',
    ops: [{ op: 'stat', count: 100 }],
    lookup: { misses: 100 },
  })
  expect(summary.answers[0].expectations).toEqual([{ text: 'misses below 5', value: '100', isMet: false }])
  expect(messagesOf(summary.stages[0])).toEqual(
    expect.arrayContaining(['100 lookups found nothing', 'agent-1, agent-2: Looked up absent']),
  )
  expect(readFileSync(path.resolve(copy, results, 'report.html'), 'utf8')).toContain('root-run-2')
  const { stdout: report } = await paceline('report', results)
  expect(report).toMatch(/root.*p50|p50.*root/s)
  expect(report).toContain('misses of 2 runs were counted')
  expect((await paceline('report', results, '--compare', results, '--json')).stdout).toContain('"p50"')

  const flags = ['--agents', '1', '--out', 'out', '--http', '127.0.0.1:0', '--linger', '600s']
  const live = spawn(process.execPath, ['src/cli/main.ts', 'run', 'plan.yaml', ...flags], { cwd: copy })
  const ended = once(live, 'close')
  onTestFinished(async () => {
    live.kill('SIGINT')
    await ended
  })
  let said = ''
  live.stderr.on('data', (text) => {
    said += text
  })
  await vi.waitFor(() => expect(said).toContain('The live view stays open'), 60_000)
  const metrics = await (await fetch(new URL('metrics', /^live view: (\S+)$/m.exec(said)?.[1]))).text()
  expect(metrics).toMatch(/^paceline_answer\{plan="1",stage="root",metric="p50",op="stat",unit="us"\} \d/m)
  expect(metrics).toContain('paceline_answer{plan="1",stage="root",metric="misses",op="all",unit="count"} 50')
  expect(metrics).toContain('paceline_verdict{plan="1",verdict="not_met"} 1')
})
