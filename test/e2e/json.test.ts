/** The documents of --json agree with each other and with docs/reference/json.md. */

import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster, launcher } from './cluster.ts'

const page = await readFile(new URL('../../docs/reference/json.md', import.meta.url), 'utf8')

/** Checks that the section of the manual names each field, and that `exit` is the exit code. */
async function documentOf(cluster: Cluster, title: string, ...args: string[]) {
  const program = cluster.command([...args, '--json'], { script: launcher })
  const { code } = await program.ended
  const { exit, ...document } = JSON.parse(program.stdout)
  const section = page.split(/^## /m).find((text) => text.startsWith(title)) ?? ''
  expect(Object.keys(document).filter((key) => !section.includes(`\`${key}\``))).toEqual([])
  expect(exit).toBe(code)
  return document
}

it('all commands describe one run in the same words', async () => {
  await using cluster = await Cluster.of(['a'], { script: launcher })
  const plan = 'target: null://x/\nduration: 200ms\nworkload: [{ op: put, path: d/, size: 1KiB }]\n'
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
  const client = ['--run-id', cluster.runId, '--no-mdns', '--wait', '30']
  const { run, results, summary, findings } = await documentOf(cluster, 'run', 'submit', 'plan.yaml', ...client)
  const stages = summary.stages.map(({ sequence, name }: Record<string, unknown>) => ({ sequence, name }))
  const valid = await documentOf(cluster, 'validate', 'validate', 'plan.yaml')
  expect(valid).toMatchObject({ hash: summary.hash, stages, problems: [] })
  for (const name of ['status', 'abort'])
    expect(await documentOf(cluster, name, name, ...client)).toMatchObject({ run })
  await documentOf(cluster, 'report --compare', 'report', '--compare', results, results, '--fail-above', '5%')
  expect((await cluster.command(['report', '--compare', results, '--fail-above', '5%']).ended).code).toBe(2)
  const report = cluster.command(['report', results, '--json'])
  await report.ended
  expect(JSON.parse(report.stdout)).toEqual({ ...summary, findings })
}, 180_000)

it('validate lists each problem with line and column, also those that its message leaves out', async () => {
  await using cluster = await Cluster.create()
  const lines = Array.from({ length: 25 }, (_, at) => at + 2)
  await writeFile(
    path.join(cluster.folder, 'plan.yaml'),
    `prepare:\n${lines.map((line) => `  key${line}: 1\n`).join('')}`,
  )
  const { problems } = await documentOf(cluster, 'validate', 'validate', 'plan.yaml')
  expect(problems).toEqual(lines.map((line) => ({ line, column: 3, message: expect.stringContaining(`key${line}`) })))
  expect(await documentOf(cluster, 'validate', 'validate', 'missing.yaml')).toMatchObject({
    problems: [{ line: null }],
  })
})
