/** A kind of stage takes four files: this follows CONTRIBUTING.md in a copy of the sources, and runs the new stage. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tempFolder } from '../io/helpers.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')

function addLookup(copy: string): void {
  const guide = readFileSync(path.join(root, 'CONTRIBUTING.md'), 'utf8')
  const files = [...guide.matchAll(/```ts\n +\/\/ (src\/\S+\/lookup\.ts)\n(.*?)```/gs)]
  expect(files).toHaveLength(2)
  for (const [, name = '', code = ''] of files) writeFileSync(path.join(copy, name), code)
  for (const table of ['src/cli/kinds/table.ts', 'src/io/kinds/table.ts']) {
    const file = path.join(copy, table)
    const text = readFileSync(file, 'utf8').replace(/^const (table|runners)\b.* = \{/m, '$& lookup,')
    writeFileSync(file, `import { lookup } from './lookup.ts'\n${text}`)
  }
}

it('the kind from CONTRIBUTING.md compiles, runs, and shows everywhere', { timeout: 180_000 }, async () => {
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

  const stage = '{ name: root, order: 1, type: lookup, count: 50, repeat: 2, expect: { p50_above: 1h } }'
  writeFileSync(path.join(copy, 'plan.yaml'), `distributed: { stages: [${stage}] }`)
  expect((await paceline('validate', 'plan.yaml')).stdout).toContain('lookup, 50 lookups per agent, 2 runs')
  const ran = await paceline('run', 'plan.yaml', '--agents', '1', '--out', 'out', '--json')
  expect(ran.code, ran.stderr).toBe(7)
  const { summary, results } = JSON.parse(ran.stdout)
  expect(summary).toMatchObject({ verdict: 'not_met', answers: [{ name: 'root', type: 'lookup', sequences: [1, 2] }] })
  expect(summary.answers[0].metrics[0]).toMatchObject({ name: 'p50', op: 'stat' })
  expect(summary.stages[0]).toMatchObject({ type: 'lookup', ops: [{ op: 'stat', count: 50 }] })
  expect(readFileSync(path.resolve(copy, results, 'report.html'), 'utf8')).toContain('root-run-2')
  expect((await paceline('report', results)).stdout).toMatch(/root.*p50|p50.*root/s)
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
  expect(metrics).toContain('paceline_verdict{plan="1",verdict="not_met"} 1')
})
