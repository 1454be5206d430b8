/** Closed, slow and full output: a run continues to its end, all output arrives, and lost output is a failure. */

import { spawn } from 'node:child_process'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Cluster, hasDeno, launcher, main } from './cluster.ts'

const deno = path.resolve(path.dirname(launcher), '../node_modules/deno/deno')
const RUNTIMES = [
  ['node', [process.execPath, launcher], true],
  ['deno', [deno, 'run', '-A', main], hasDeno],
] as const

/** Capacity of a pipe on Linux. */
const PIPE_BYTES = 65_536
const STAGES = 400

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.create()
  // On null://, the client is the limit. This stage is too short for that check, so its verdict is always the same.
  const plan = "target: null:///x/\nconcurrency: 1\nduration: 200ms\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n"
  await writeFile(path.join(cluster.folder, 'plan.yaml'), plan)
  const stages = Array.from({ length: STAGES }, (_, at) => {
    return `    - { name: ${'s'.repeat(90)}${at}, order: ${at + 1}, type: execute }\n`
  })
  await writeFile(path.join(cluster.folder, 'long.yaml'), `${plan}distributed:\n  stages:\n${stages.join('')}`)
})
afterAll(async () => {
  await cluster[Symbol.asyncDispose]()
})

/** The exit code of `command`, and the output that got through `redirection`. */
async function throughShell(command: readonly string[], redirection: string): Promise<{ code: string; text: string }> {
  const script = `set -o pipefail; "$@" ${redirection}`
  const child = spawn('bash', ['-c', script, 'bash', ...command], {
    cwd: cluster.folder,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let text = ''
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (more) => (text += more))
  const code = await new Promise((resolve) => child.on('close', resolve))
  return { code: String(code), text }
}

for (const [runtime, command, there] of RUNTIMES) {
  const run = (out: string) => [...command, 'run', 'plan.yaml', '--agents', '1', '--out', out]

  it.runIf(there)(`${runtime}: a run continues when its reader closes the pipe`, async () => {
    const { code, text } = await throughShell(run(`head-${runtime}`), '2>&1 | head -n 1')
    expect(text).toBe('Starting 1 agent on this machine.\n')
    expect(code).toBe('0')
    const [dir = ''] = await readdir(path.join(cluster.folder, `head-${runtime}`))
    const summary = await readFile(path.join(cluster.folder, `head-${runtime}`, dir, 'summary.json'), 'utf8')
    expect(JSON.parse(summary)).toMatchObject({ status: 'completed' })
  })

  it.runIf(there)(`${runtime}: a slow reader gets more output than a pipe holds`, async () => {
    const { code, text } = await throughShell([...command, 'validate', 'long.yaml', '--json'], '| (sleep 1; cat)')
    expect(JSON.parse(text).stages).toHaveLength(STAGES)
    expect(text.length).toBeGreaterThan(PIPE_BYTES)
    expect(code).toBe('0')
  })

  it.runIf(there)(`${runtime}: an error message waits until a full pipe is read`, async () => {
    const fill = ['bash', '-c', `head -c ${PIPE_BYTES} /dev/zero; exec "$@" 2>&1`, 'bash']
    const { code, text } = await throughShell([...fill, ...command, 'validate', 'none.yaml'], '| (sleep 1; cat)')
    expect(text.replaceAll('\0', '')).toMatch(/^paceline: .*none\.yaml.*\n$/)
    expect(code).toBe('2')
  })

  it.runIf(there)(`${runtime}: lost output makes a command fail`, async () => {
    const { code, text } = await throughShell([...command, 'validate', 'plan.yaml'], '>/dev/full')
    expect(text).toMatch(/^paceline: .*no space left on device/i)
    expect(code).toBe('1')
  })
}

it.each(['json', 'pretty'])('a peer reports once that it cannot write its %s log, and continues', async (form) => {
  const run = ['--run-id', `${cluster.runId}-${form}`, '--no-mdns']
  const node = [process.execPath, launcher, 'node', ...run, '--once', '--log', form, '--out', `full-${form}`]
  const peer = throughShell([...node, '--allow', 'null://'], '>/dev/full')
  const submit = await throughShell([process.execPath, launcher, 'submit', 'plan.yaml', ...run, '--wait', '30'], '')
  expect(submit).toMatchObject({ code: '0', text: expect.stringMatching(/\nPASSED {3}\S+\n$/) })
  const { code, text } = await peer
  expect(text).toMatch(/^paceline: cannot write the log \(ENOSPC.*\); continuing without it\n$/)
  expect(code).toBe('0')
})

it('the results say if an agent has no room for its rows and its log, and the run still passes', async () => {
  const plan =
    'target: null://x/\nduration: 3s\nio_rate: 100\nperf_log: { interval: 100ms }\nworkload: [{ op: put, path: a/, size: 1 }]\n'
  await writeFile(path.join(cluster.folder, 'rows.yaml'), plan)
  const run = ['--run-id', `${cluster.runId}-rows`, '--no-mdns']
  const node = [process.execPath, launcher, 'node', ...run, '--once', '--allow', 'null://', '--out', 'full-rows']
  // 2 KiB per file hold about ten rows.
  const peer = throughShell(['bash', '-c', 'ulimit -f 2; exec "$@"', 'bash', ...node], '>/dev/full')
  const { code, text } = await throughShell(
    [process.execPath, launcher, 'submit', 'rows.yaml', ...run, '--wait', '30'],
    '',
  )
  await peer

  const words = text.replace(/\s+/g, ' ')
  expect(words).toMatch(/Some rows of perf_log.interval could not be written: [^.]*EFBIG/)
  expect(words).toMatch(/log lacks lines, because it could not be written: no space left on the device/)
  expect(code, text).toBe('0')
})

it('results are shown even if no file can be written', async () => {
  const run = [process.execPath, launcher, 'run', 'plan.yaml', '--agents', '1', '--out', 'tiny']
  // 1 KiB per file is enough for the plan and little else.
  const { code, text } = await throughShell(['bash', '-c', 'ulimit -f 1; exec "$@"', 'bash', ...run], '')
  expect(text).toMatch(/^Cannot write the results to \w+: .*EFBIG.*\[RESULTS_UNWRITABLE\]$/m)
  expect(text).toMatch(/^ +execute +\S.*\d/m)
  expect(text).toMatch(/^UNFINISHED /m)
  expect(code).toBe('1')
})

it('a run whose report cannot be written fails, but shows its results', async () => {
  const command = [process.execPath, launcher, 'run', 'plan.yaml', '--agents', '1', '--out', 'limited']
  // 40 KiB per file is enough for everything but the report.
  const { code, text } = await throughShell(['bash', '-c', 'ulimit -f 40; exec "$@"', 'bash', ...command], '')
  expect(text).toMatch(/^Cannot write the results to \w+: .*EFBIG.*\[RESULTS_UNWRITABLE\]$/m)
  expect(text).toMatch(/^ +execute +\S.*\d/m)
  expect(text).toMatch(/^UNFINISHED /m)
  expect(code).toBe('1')
})
