/** The launchers, bin/paceline.js and `deno task`: arguments, signals, and what happens to the peer if they are killed. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { hasDeno } from './cluster.ts'

const root = path.resolve(import.meta.dirname ?? 'test/e2e', '../..')
const LAUNCHERS: readonly [name: string, command: string[]][] = [
  ['bin/paceline.js', [process.execPath, 'bin/paceline.js']],
  ...(hasDeno ? [['deno task', [path.join(root, 'node_modules/deno/deno'), 'task', 'paceline']] as const] : []).map(
    ([name, command]): [string, string[]] => [name, [...command]],
  ),
]

function launch(command: readonly string[], args: readonly string[]) {
  const [program = '', ...before] = command
  const child = spawn(program, [...before, ...args], { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] })
  let text = ''
  const ended = new Promise<number | null>((resolve) => child.on('exit', (code) => resolve(code)))
  // Closes when all processes that hold it have ended, including the launched one.
  const closed = new Promise<void>((resolve) => child.stdout.on('close', () => resolve()))
  const said = (words: string) =>
    new Promise<void>((resolve) => {
      child.stdout.on('data', () => text.includes(words) && resolve())
    })
  child.stdout.setEncoding('utf8').on('data', (more: string) => {
    text += more
  })
  return { child, ended, closed, said, text: () => text }
}

async function nodeArgs(): Promise<string[]> {
  const folder = await mkdtemp(path.join(tmpdir(), 'paceline-launch-'))
  return ['node', '--run-id', path.basename(folder), '--name', 'a', '--log', 'json', '--no-mdns', '--out', folder]
}

it.each(LAUNCHERS)('%s passes on arguments and the exit code', async (_, command) => {
  const version = launch(command, ['--version'])
  expect(await version.ended).toBe(0)
  expect(version.text()).toMatch(/^\d+\.\d+\.\d+\n$/)
  const wrong = launch(command, ['node', '--runid', 'x'])
  expect(await wrong.ended).toBe(2)
})

it.each(LAUNCHERS)('%s passes SIGTERM on to its peer, which leaves cleanly', async (_, command) => {
  const { child, ended, closed, said, text } = launch(command, await nodeArgs())
  await said('leader.elected')
  child.kill('SIGTERM')
  await ended
  await closed
  expect(text()).toContain('"node.leaving"')
})

it.runIf(process.platform === 'linux').each(LAUNCHERS)(
  '%s takes its peer along when it is killed',
  async (_, command) => {
    const { child, closed, said, text } = launch(command, await nodeArgs())
    await said('leader.elected')
    child.kill('SIGKILL')
    await closed
    expect(text()).not.toContain('"node.leaving"')
  },
)

it('a launcher ends by the same signal as its program', async () => {
  const runtime = JSON.stringify(path.join(root, 'scripts/runtime.cjs'))
  const program = "process.kill(process.pid, 'SIGINT'); setTimeout(() => {}, 2 ** 30)"
  const script = `import { become } from ${runtime}; become(process.execPath, ['-e', ${JSON.stringify(program)}])`
  const launcher = spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: 'ignore' })
  // A shell reports this as 130.
  expect(await once(launcher, 'exit')).toEqual([null, 'SIGINT'])
})

it('one SIGINT to the whole process group aborts a run and keeps its results', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'paceline-launch-'))
  const plan = path.join(folder, 'plan.yaml')
  await writeFile(plan, "target: null:///x/\nduration: 60s\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n")
  const command = ['src/cli/main.ts', 'run', plan, '--agents', '1', '--out', path.join(folder, 'out')]
  // As bin/paceline.js does if Node is too old.
  const script = `import { become } from './scripts/runtime.cjs'; become(process.execPath, ${JSON.stringify(command)}, { ignoresCopies: true })`
  const launcher = spawn(process.execPath, ['--input-type=module', '-e', script], {
    cwd: root,
    detached: true,
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let words = ''
  const working = new Promise<void>((resolve) => {
    launcher.stderr.setEncoding('utf8').on('data', (more: string) => {
      words += more
      if (/stage 2/.test(words)) resolve()
    })
  })
  await working
  process.kill(-(launcher.pid ?? 0), 'SIGINT')
  expect(await once(launcher, 'exit'), words).toEqual([130, null])
  const [results = ''] = await readdir(path.join(folder, 'out'))
  const summary = JSON.parse(await readFile(path.join(folder, 'out', results, 'summary.json'), 'utf8'))
  expect(summary.status, words).toBe('aborted')
  await rm(folder, { recursive: true })
})

it.each([
  ['Node', process.execPath, ['--input-type=module', '-e']],
  ...(hasDeno ? [['Deno', path.join(root, 'node_modules/deno/deno'), ['eval']] as const] : []),
] as const)('on %s, a busy process does not take the copy of a Ctrl-C for a second one', async (_, program, args) => {
  const script = `
    import { once } from 'node:events'
    import { catchSignals, quitFromNow, stoppedBy, takeStop } from './src/cli/session/stop.ts'
    const alive = setInterval(() => {}, 1000)
    catchSignals()
    const stop = takeStop()
    process.kill(process.pid, 'SIGINT')
    await once(stop.orderly, 'abort')
    const copy = once(process, 'SIGINT')
    process.kill(process.pid, 'SIGINT')
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000)
    await copy
    console.log(stop.atOnce.aborted ? 'the copy' : 'SIGTERM')
    process.kill(process.pid, 'SIGTERM')
    await once(stop.atOnce, 'abort')
    console.log(stoppedBy(stop))
    const again = setInterval(() => process.kill(process.pid, 'SIGINT'), 100)
    await once(quitFromNow(), 'abort')
    console.log('SIGINT')
    clearInterval(again)
    clearInterval(alive)`
  const { stdout } = await promisify(execFile)(program, [...args, script], { cwd: root })
  expect(stdout).toBe('SIGTERM\nSIGINT\nSIGINT\n')
})
