/** Start, attach and leave with a fake launcher. The scripts on the hosts are real; the peers and their plan are not. */

import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Options } from '../../../src/cli/arguments/command-table.ts'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { sayAftermath } from '../../../src/cli/launch/end-run.ts'
import { runOnPeers } from '../../../src/cli/launch/flow.ts'
import { LooseEnds } from '../../../src/cli/launch/loose-ends.ts'
import { abortRun } from '../../../src/cli/launch/remote/abort-run.ts'
import { attachWith } from '../../../src/cli/launch/remote/attach-hosts.ts'
import { findPeers } from '../../../src/cli/launch/remote/find-run.ts'
import { programFor } from '../../../src/cli/launch/remote/program.ts'
import { HostPeers } from '../../../src/cli/launch/remote/run-hosts.ts'
import { loadRun } from '../../../src/cli/launch/remote/run-state.ts'
import { type Outcome, quitBy } from '../../../src/cli/session/outcome.ts'
import { followSession } from '../../../src/cli/session/session.ts'
import { parsePlan } from '../../../src/plan/mod.ts'
import { readSummary } from '../../../src/results/folder/reader.ts'
import { rebuildResults } from '../../../src/results/folder/rebuild.ts'
import { unlessAborted } from '../../../src/shared/system/at-most.ts'
import { FakeHost, FakeLauncher, type Fault, TARGETS } from './fake-launcher.ts'

vi.mock('../../../src/mesh/mod.ts', () => ({ generateSecret: () => 'a\nb\nc\n', normalizeSecret: () => null }))
vi.mock('../../../src/cli/launch/remote/try-network.ts', () => ({ tryNetwork: async () => {} }))
vi.mock('../../../src/report/write.ts', () => ({ writeReport: async () => {} }))
vi.mock('../../../src/cli/session/mesh-options.ts', () => ({
  joinAsClient: async () => ({ [Symbol.asyncDispose]: async () => {} }),
}))
vi.mock('../../../src/cli/session/session.ts', async (real) => ({ ...(await real<object>()), followSession: vi.fn() }))
vi.mock('../../../src/cli/launch/remote/program.ts', async (real) => ({
  ...(await real<object>()),
  programFor: vi.fn(),
}))

// The folders of these peers have a summary, but not the reports behind it.
vi.mock('../../../src/results/folder/rebuild.ts', async (real) => ({
  ...(await real<object>()),
  rebuildResults: vi.fn(async (dir: string) => await readSummary(dir)),
}))

const SAMPLE = path.resolve(import.meta.dirname ?? 'test/cli/launch', '../../released/formats/3/answers')
const SUMMARY = JSON.parse(readFileSync(`${SAMPLE}/summary.json`, 'utf8'))
const RESULTS = 'sample-plan1-20260101T000000Z'
const PEER =
  '#!/bin/sh\numask > umask\nprintf %s "$a" > a\ncat /dev/fd/3 > key\necho ready\nwhile read -r _; do :; done\n'
const plan = parsePlan('target: null://x/\nduration: 1s\nworkload: [{ op: put, path: a/, size: 1 }]\n')
const never = new AbortController().signal
const stop = { orderly: never, atOnce: never }

const top = mkdtempSync(path.join(tmpdir(), 'paceline-flow-'))
afterAll(() => rmSync(top, { recursive: true }))
writeFileSync(`${top}/program`, PEER)
vi.mocked(programFor).mockResolvedValue({ file: `${top}/program`, version: 'fake' })

let folder = ''
let said = ''
function reset(): void {
  folder = mkdtempSync(`${top}/case-`)
  said = ''
  vi.stubEnv('XDG_CACHE_HOME', `${folder}/laptop`)
  mkdirSync(ownFolder(), { recursive: true })
}
beforeEach(() => {
  reset()
  for (const stream of [process.stdout, process.stderr]) {
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      said += text
      return true
    })
  }
})
afterEach(() => void vi.restoreAllMocks())

const ownFolder = () => `${folder}/storage/paceline-sample`
const peerFolders = () => globSync(`${folder}/agent-*/paceline/runs/*`).sort()
const commandOf = (...words: string[]) => parseCommandLine(['run', ...words], {}) as { options: Options<'run'> }
/** The agents whose operation log is below this folder. */
const logsIn = (where: string) =>
  TARGETS.filter((name) =>
    globSync(`${where}/agents/${name}/op_log.tsv.zst`).some((file) => readFileSync(file, 'utf8') === name),
  )
const arrived = () => logsIn(`${folder}/out/*`)
const onHosts = () => logsIn(`${folder}/agent-*/paceline/runs/*/results/*`)

const COMPLETED = { status: 'completed', exit: 0, isWhole: true } as const
const LOST = { status: 'lost', reason: 'lost all peers', exit: 3 } as const

interface Script {
  readonly end?: Partial<Outcome> & { readonly isWhole?: boolean }
  readonly flags?: readonly string[]
  /** Runs while the peers are there. */
  readonly meanwhile?: () => unknown
  /** How many decisions the peers have recorded. Default: all. */
  readonly decisions?: number
}

/** Null: the run has failed before its plan started. */
async function start(launcher: FakeLauncher, script: Script = {}): Promise<Outcome | null> {
  let hasStarted = false
  vi.mocked(followSession).mockImplementation(async ({ failed = never, onStarted }) => {
    const ready = () => peerFolders().filter((peer) => existsSync(`${peer}/key`)).length === TARGETS.length
    let isOver = false
    const running = vi.waitUntil(() => isOver || ready(), { interval: 5, timeout: 30_000 })
    await unlessAborted(failed, running).finally(() => {
      isOver = true
    })
    hasStarted = true
    onStarted?.()
    const lines = readFileSync(`${SAMPLE}/decisions.jsonl`, 'utf8').split(/(?<=\n)/)
    const dir = `${folder}/out/${RESULTS}`
    const write = (results: string) => {
      for (const file of ['plan.yaml', 'outline.json']) cpSync(`${SAMPLE}/${file}`, `${results}/${file}`)
      const status = script.decisions === undefined ? 'completed' : 'running'
      const stages = SUMMARY.stages.slice(0, script.decisions)
      writeFileSync(`${results}/summary.json`, JSON.stringify({ ...SUMMARY, status, stages }))
      writeFileSync(`${results}/decisions.jsonl`, lines.slice(0, script.decisions).join(''))
    }
    write(dir)
    for (const [at, peer] of peerFolders().entries()) {
      const own = `${peer}/results/${RESULTS}/agents/${TARGETS[at]}`
      write(`${peer}/results/${RESULTS}`)
      mkdirSync(own, { recursive: true })
      writeFileSync(`${own}/op_log.tsv.zst`, TARGETS[at] ?? '')
    }
    await script.meanwhile?.()
    const { isWhole = false, ...end } = script.end ?? COMPLETED
    return { ...quitBy('SIGINT'), plan: 1, results: { dir, isWhole }, ...end } as Outcome
  })
  const { options: command } = commandOf(
    '--kubernetes',
    '--port',
    '1',
    '--out',
    `${folder}/out`,
    ...(script.flags ?? []),
  )
  const run = {
    command,
    runId: 'sample',
    plan,
    inputs: [],
    ownFolders: script.flags === undefined ? [ownFolder()] : [],
  }
  const peers = new HostPeers(run, launcher)
  // This stands for the last screen.
  const onEnd = ({ aftermath }: Outcome) => aftermath && sayAftermath(aftermath)
  return await runOnPeers(peers, run, { stop, onEnd }).catch((error: unknown) => {
    if (hasStarted) throw error
    return null
  })
}

async function attach(launcher: FakeLauncher, isSaved = true): Promise<number> {
  const { options: command } = commandOf('--attach', 'sample', '--kubernetes', '--out', `${folder}/out`)
  return await attachWith(launcher, {
    command,
    runId: 'sample',
    state: isSaved ? await loadRun('sample') : null,
    stop,
  })
}

/** Leaves the results of a plan on the hosts, as a command does that loses its connection. */
async function abandon(script: Script = {}): Promise<void> {
  await start(new FakeLauncher(folder), { end: { ...LOST, results: null }, ...script })
  expect(onHosts()).toEqual(TARGETS)
  rmSync(`${folder}/out`, { recursive: true })
  mkdirSync(ownFolder(), { recursive: true })
}

/** Every result is here, or on a host that the command names; a later --attach then brings it. */
async function expectNothingLost(fault: Fault | null): Promise<void> {
  const context = `${JSON.stringify(fault)}\n${said}`
  expect(new Set([...arrived(), ...onHosts()]), context).toEqual(new Set(TARGETS))
  if (onHosts().length > 0) await attach(new FakeLauncher(folder))
  expect([arrived(), peerFolders(), existsSync(ownFolder())], context).toEqual([TARGETS, [], false])
}

/** Calls `test` without a fault, and then with one at each step that it took. */
async function atEveryStep(kind: Fault['kind'], test: (launcher: FakeLauncher, fault: Fault | null) => Promise<void>) {
  const sound = new FakeLauncher(folder)
  await test(sound, null)
  expect([sound.kept, await loadRun('sample')]).toEqual([[], null])
  expect(sound.steps).toBeGreaterThan(6)
  for (let step = 1; step <= sound.steps; step++) {
    reset()
    await test(new FakeLauncher(folder, { kind, step }), { kind, step })
  }
}

describe.each(['lost', 'silent'] as const)('with a %s answer at any step', (kind) => {
  it('a run deletes no result before it has arrived', async () => {
    await atEveryStep(kind, async (launcher, fault) => {
      if ((await start(launcher)) === null) return void expect([fault === null, peerFolders()]).toEqual([false, []])
      if (onHosts().length > 0)
        expect(said).toContain('"paceline run --attach sample --kubernetes --namespace bench --out ')
      await expectNothingLost(fault)
    })
  })

  it('--attach deletes no result before it has arrived', async () => {
    await atEveryStep(kind, async (launcher, fault) => {
      await abandon()
      await attach(launcher, kind === 'lost').catch((error: Error) =>
        expect(error.message).toMatch(/answer|not arrive/),
      )
      await expectNothingLost(fault)
    })
  })
})

it.each([
  ['a second Ctrl-C', { results: null }],
  ['results that could not be written', { ...COMPLETED, isWhole: false }],
])('the hosts keep everything after %s', async (_, end) => {
  const launcher = new FakeLauncher(folder)
  await start(launcher, { end })
  expect([launcher.kept, onHosts()]).toEqual([TARGETS, TARGETS])
})

it('--attach leaves everything on the hosts if the folder that it has fetched is not whole', async () => {
  const real = await vi.importActual<{ rebuildResults: typeof rebuildResults }>(
    '../../../src/results/folder/rebuild.ts',
  )
  await abandon()
  await vi.mocked(rebuildResults).withImplementation(real.rebuildResults, async () => {
    expect(await attach(new FakeLauncher(folder))).not.toBe(0)
  })
  expect(onHosts()).toEqual(TARGETS)
})

it.each([
  ['nothing of its own', 'unfinished', 'op_log.part', false],
  ['lost data', 'data_lost', 'op_log.part', true],
  ['fetched logs', 'unfinished', 'events.jsonl', true],
])("--attach and an earlier command's partial folder with %s", async (_, verdict, file, stays) => {
  await abandon()
  const partial = `${folder}/out/${RESULTS}`
  const [first] = readFileSync(`${SAMPLE}/decisions.jsonl`, 'utf8').split('\n')
  mkdirSync(`${partial}/agents/agent-1`, { recursive: true })
  writeFileSync(`${partial}/decisions.jsonl`, `${first}\n`)
  writeFileSync(`${partial}/agents/agent-1/${file}`, '')

  const rebuild = async (dir: string) => (dir === partial ? { ...SUMMARY, verdict } : await readSummary(dir))
  await vi.mocked(rebuildResults).withImplementation(rebuild, () => attach(new FakeLauncher(folder)))
  expect([arrived(), existsSync(partial), said.includes('partial results')]).toEqual([TARGETS, stays, stays])
})

it('a host that is gone is not kept, and the end says why it is gone', async () => {
  const launcher = new FakeLauncher(folder)
  Object.assign(launcher, { why: 'The pod was evicted' })
  const end = await start(launcher, { end: LOST, meanwhile: () => Object.assign(launcher, { gone: ['agent-2'] }) })
  expect([end?.reason, launcher.kept]).toEqual(['lost all peers. The pod was evicted', ['agent-1']])
})

it('the agent of a pod that is gone may still be working, unlike one whose host has stopped it', async () => {
  const launcher = new FakeLauncher(folder)
  const mayStillWork = TARGETS.map((agent) => ({ agent, until: null }))
  const summary = { ...(await readSummary(SAMPLE)), status: 'aborted', mayStillWork } as const
  const noted = vi.spyOn(LooseEnds.prototype, 'noteStopped')
  // As with `kubectl delete --force`: the connection breaks, and no exit code arrives.
  const deletePod = () => {
    launcher.gone = ['agent-2']
    launcher.cutOff('agent-2')
  }

  await start(launcher, { end: { status: 'aborted', exit: 1, isWhole: true, summary }, meanwhile: deletePod })
  expect(new Set(noted.mock.calls.flat())).toEqual(new Set(['agent-1']))
})

it('an abort by login says that a pod that is gone may go on', async () => {
  await abandon({ decisions: 2 })
  const launcher = Object.assign(new FakeLauncher(folder), { gone: ['agent-2'] })
  expect((await abortRun(launcher, 'sample', 'enough')).mayGoOn).toEqual(['agent-2'])
})

it('--attach removes and releases nothing while a silent host may still work on the plan', async () => {
  await abandon({ decisions: 2 })
  const launcher = new FakeLauncher(folder, { kind: 'silent', step: 3 })
  expect([await attach(launcher), launcher.kept, onHosts()]).toEqual([6, null, TARGETS])
  expect(existsSync(ownFolder())).toBe(true)
})

it("--attach doesn't take a peer for ended if its process is on another host", async () => {
  await abandon({ decisions: 2 })
  for (const peer of peerFolders()) writeFileSync(`${peer}/pid`, `4194303\nnot-${hostname()}\n`)
  await expect(attach(new FakeLauncher(folder))).rejects.toMatchObject({ code: 'NO_PEER' })
  expect(onHosts()).toEqual(TARGETS)
})

it('--attach keeps apart what a peer did without the others', async () => {
  await abandon()
  const results = `${peerFolders()[1]}/results/${RESULTS}`
  const lines = readFileSync(`${results}/decisions.jsonl`, 'utf8').trim().split('\n')
  const last = JSON.stringify({ ...JSON.parse(lines.pop() ?? ''), unilateral: true })
  writeFileSync(`${results}/decisions.jsonl`, `${[...lines, last].join('\n')}\n`)
  writeFileSync(`${results}/agents/agent-2/06_clean_report.json`, '{}')
  await attach(new FakeLauncher(folder))
  const reports = globSync('**/*_report.json', { cwd: `${folder}/out/${RESULTS}` })
  expect([reports, peerFolders()]).toEqual([['agents/agent-2/alone_06_clean_report.json'], []])
})

it('a node that has left its job claims only the folders that no other node may have', async () => {
  await abandon()
  const [first = '', second = ''] = peerFolders()
  const home = `${folder}/agent-1`
  const moved = `${path.dirname(first)}/${path.basename(second)}`
  renameSync(second, moved)
  writeFileSync(`${moved}/pid`, `1\nnot-${hostname()}\n`)
  const find = async (fault: Fault['kind'] | null) => {
    const hosts = [
      new FakeHost('live', home, () => fault),
      new FakeHost('dead', home, () => null, { every_host: 'yes' }),
    ]
    const { peers, silent } = await findPeers(hosts, 'sample', [])
    return [peers.map(({ name, host }) => `${name} on ${host.target}`), new Set(silent)]
  }
  expect(await find(null)).toEqual([['agent-1 on live', 'agent-2 on dead'], new Set()])
  expect(await find('silent')).toEqual([[], new Set(['live', 'dead'])])
})

it('--attach from another machine prints a cleanup with the flags of the start', async () => {
  writeFileSync(`${folder}/env`, '')
  const place = [
    '--claim',
    'data',
    '--mount',
    '/m',
    '--image',
    'i:1',
    '--run-as',
    '7:8',
    '--endpoint',
    'http://s3.invalid',
  ]
  await abandon({
    decisions: 2,
    flags: [...place, '--env-file', path.relative('.', `${folder}/env`), '--allow', 'null://'],
  })
  expect(await attach(new FakeLauncher(folder), false)).toBe(3)
  const words = /^ {2}paceline run (.* --cleanup-run .*)$/m.exec(said)?.[1]?.split(' ') ?? []
  expect(commandOf(...words).options, said).toMatchObject({
    ...{ cleanupRun: 'sample', kubernetes: true, namespace: 'bench', agents: 2, port: 1, allow: ['null://'] },
    ...{ claim: 'data', mount: '/m', image: 'i:1', runAs: { uid: 7, gid: 8 } },
    ...{ endpoint: expect.stringContaining('http://s3.invalid'), envFile: `${folder}/env` },
  })
})

it('a peer gets its key, its variables unchanged and the umask of the user, in a private folder', async () => {
  const value = ' one\\\\ $x\n\ntwo \n'
  writeFileSync(`${folder}/env`, `a='${value}'\nmy.name=1\n`)
  const seen: unknown[] = []
  const meanwhile = async () => {
    const [peer = ''] = peerFolders()
    await vi.waitUntil(() => readFileSync(`${peer}/log.jsonl`, 'utf8') !== '', { timeout: 30_000 })
    seen.push(
      statSync(peer).mode & 0o777,
      ...['umask', 'a', 'key'].map((name) => readFileSync(`${peer}/${name}`, 'utf8')),
    )
  }
  await start(new FakeLauncher(folder), { flags: ['--env-file', `${folder}/env`], meanwhile })
  expect(seen).toEqual([0o700, '0022\n', value, 'a\nb\nc\n'])
  expect(said).toContain("the hosts don't get my.name")
})
