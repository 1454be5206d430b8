/** The job of docs/guide/compare.md works as it is written, with a shorter plan. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { read, root } from '../docs/pages.ts'
import { Cluster, Program } from './cluster.ts'

interface Step {
  readonly if?: string
  readonly run?: string
}

const page = read('docs/guide/compare.md#regression-tests-in-ci')
const blocksOf = (language: string) =>
  [...page.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))].map(([, text = '']) => text)
const [plan = '', workflow = ''] = blocksOf('yaml')
const steps: readonly Step[] = parse(workflow).jobs.bench.steps

/** The commands of a job for this event, in order. */
function commandsOn(event: 'push' | 'pull_request'): string[] {
  const own = steps.filter((step) => step.if === undefined || step.if === `github.event_name == '${event}'`)
  return own.flatMap(({ run }) => run ?? [])
}

it.each([
  ['GitHub Actions', [...commandsOn('push'), ...commandsOn('pull_request')]],
  ['any other CI', blocksOf('sh')],
])(
  'the commands for %s keep a result and compare the next one with it',
  async (_, commands) => {
    await using cluster = await Cluster.create()
    const cwd = cluster.folder
    const bench = path.join(cwd, 'bench')
    mkdirSync(bench)
    // A fixed rate is judged by its latencies, and so short a run can't prove a change of those. A busy machine still reaches this rate.
    const short = plan
      .replace('direct:///mnt/bench', `file://${bench}`)
      .replace('30s', '2s\nio_rate: { iops: 10, distribution: fixed }')
      .replace('count: 1000', 'count: 20')
    writeFileSync(path.join(cwd, 'bench.yaml'), short)
    const comparison = path.join(cwd, 'comparison.md')
    const PATH = [path.join(root, 'bin'), path.dirname(process.execPath), process.env.PATH].join(':')
    const env = { ...process.env, PATH, GITHUB_STEP_SUMMARY: comparison }
    for (const command of commands) {
      const program = new Program(['bash', '-e', '-c', command], { cwd, env })
      expect((await program.ended).code, `${command}\n${program.stdout}${program.stderr}`).toBe(0)
    }
    expect(readFileSync(comparison, 'utf8')).toMatch(/^\| `execute` \| `get` \| mean \| /m)
  },
  240_000,
)
