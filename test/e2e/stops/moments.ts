/** Stops a `paceline load` with a signal at one moment of its life, and checks what it says and what it leaves. */

import path from 'node:path'
import { expect, vi } from 'vitest'
import type { Scene } from './scene.ts'

export interface Way {
  readonly name: string
  readonly signal: NodeJS.Signals
  readonly to: 'command' | 'group'
}

/** The signals of the manual. A terminal signals the whole group, and so do `timeout` and service managers. */
export const WAYS = [
  { name: 'Ctrl-C', signal: 'SIGINT', to: 'group' },
  { name: 'SIGTERM', signal: 'SIGTERM', to: 'command' },
  { name: 'SIGTERM to its group', signal: 'SIGTERM', to: 'group' },
  { name: 'a closed terminal', signal: 'SIGHUP', to: 'group' },
  { name: 'kill -9', signal: 'SIGKILL', to: 'command' },
] as const satisfies readonly Way[]

export interface Moment {
  readonly name: string
  readonly hasCome: (scene: Scene) => boolean
  /** `loading`: the signal may come before or after the plan's start. `ending`: the plan may complete before it arrives. */
  readonly part: 'loading' | 'running' | 'ending'
}

const said = (text: string) => (scene: Scene) => scene.output.includes(text)
const seen = (start: string) => (scene: Scene) => scene.hasSeen(start)
const found = (pattern: string) => (scene: Scene) => scene.find(pattern).length > 0
const logged = (event: string) => (scene: Scene) => scene.read('tmp/paceline-run-*/*.jsonl').includes(`"${event}"`)
const hasEnded = found('out/*/report.html')

export const MOMENTS: readonly Moment[] = [
  { part: 'loading', name: 'its first instruction', hasCome: (scene) => scene.catchesSignals() },
  { part: 'loading', name: 'the start of its agent', hasCome: (scene) => scene.agents().length > 0 },
  { part: 'loading', name: 'its probe of the storage', hasCome: seen('data/.paceline-probe') },
  { part: 'loading', name: 'its first line', hasCome: said('Starting ') },
  { part: 'loading', name: 'the creation of its temp folder', hasCome: seen('tmp/paceline-run-') },
  { part: 'loading', name: "the agent's first event", hasCome: logged('node.listening') },
  { part: 'loading', name: "the agent's election", hasCome: logged('leader.elected') },
  { part: 'running', name: 'the acceptance of its plan', hasCome: said('Started (run') },
  { part: 'running', name: 'the creation of its result folder', hasCome: found('out/*-1-*') },
  { part: 'running', name: 'the creation of its folder on the storage', hasCome: seen('data/paceline-load-') },
  { part: 'running', name: 'the start of a load', hasCome: said('(put): started') },
  { part: 'running', name: 'the end of a load', hasCome: said('done: put') },
  { part: 'running', name: 'the start of the next load', hasCome: said('(get): started') },
  { part: 'running', name: 'a command of --before-each', hasCome: (scene) => scene.exists('waiting') },
  { part: 'ending', name: 'the start of the cleanup', hasCome: said('(cleanup): started') },
  { part: 'ending', name: 'the last decision', hasCome: (scene) => logged('run.finished')(scene) || hasEnded(scene) },
  { part: 'ending', name: 'the writing of the report', hasCome: hasEnded },
  { part: 'ending', name: 'the exit of its agent', hasCome: (scene) => hasEnded(scene) && scene.agents().length === 0 },
  {
    part: 'ending',
    name: 'the removal of its temp folder',
    hasCome: (scene) => hasEnded(scene) && scene.left('tmp').length === 0,
  },
  { part: 'ending', name: 'its last screen', hasCome: said('\nresults: ') },
]

/** Holds the run before its last phase, so that it can't complete before the signal. It ends with its parent. */
const HOLD = '[ "$PACELINE_STAGE" != stat ] || { touch waiting; while kill -0 $PPID; do sleep 0.1; done; }'
const PHASES = 'put get stat --size 1k --io-rate 50 --duration 0.5s --out out'.split(' ')

export interface Storage {
  /** The target and its flags. */
  readonly words: readonly string[]
  readonly left: () => string[]
}

/** Runs the line, sends the signal at that moment, and checks the end. */
export async function stopAt(
  scene: Scene,
  moment: Moment,
  way: Way,
  flags: readonly string[] = [],
  storage = folderOf(scene),
): Promise<void> {
  const hold = moment.part === 'ending' ? [] : ['--before-each', HOLD]
  const program = scene.start(['load', ...storage.words, ...PHASES, ...hold, ...flags])
  await scene.until(moment.hasCome)
  scene.send(way.signal, way.to)
  await program.ended

  if (way.signal === 'SIGKILL' && program.end?.signal === 'SIGKILL') return await checkKilled(scene, storage)

  expect({ storage: storage.left(), temp: scene.left('tmp'), processes: scene.processes() }, scene.output).toEqual({
    storage: [],
    temp: [],
    processes: [],
  })
  // In its last instant, the process has become a shell that only exits. A signal ends that as it ends any program.
  const hasPassed = program.end?.code === 0 || program.end?.signal === way.signal
  if (moment.part === 'ending' && hasPassed) checkCompleted(scene)
  else checkStopped(scene, way, moment.part !== 'loading')
}

function folderOf(scene: Scene): Storage {
  return { words: [`file://${scene.top}/data`], left: () => scene.left('data') }
}

function checkCompleted(scene: Scene): void {
  // A machine that is busy with other tests makes a run doubtful.
  expect(scene.program.stdout, scene.output).toMatch(/\n(PASSED|DOUBTFUL) +\S+report\.html\n$/)
  expect(scene.output).not.toMatch(/Stopped by|paceline: |warning: |was lost|left the run/)
  expect(JSON.parse(scene.read('out/*/summary.json'))).toMatchObject({ status: 'completed' })
}

function checkStopped(scene: Scene, { signal }: Way, hasStarted: boolean): void {
  const { end, stdout, stderr } = scene.program
  const [by, words] = signal === 'SIGINT' ? ['ctrl_c', 'Ctrl-C'] : ['signal', 'a signal']
  expect(end, scene.output).toEqual({ code: 130, signal: null })
  expect(stderr.match(/^Stopped by .*?(?= during|\.)/gm), scene.output).toEqual([`Stopped by ${words}`])
  expect(stdout, scene.output).toMatch(/(^|\n)UNFINISHED .*\n$/)
  expect(scene.output).not.toMatch(
    /paceline: |warning: |--attach|--cleanup-run|may still|Peer logs|was lost|left the run|missed the end/,
  )
  if (signal !== 'SIGINT') expect(scene.output).not.toMatch(/Ctrl-C again/)

  // The last line names all that there is of the results, and they have the same reason.
  const folders = scene.find('out/*')
  if (!hasStarted && stdout.endsWith('no result folder\n')) return expect(folders, scene.output).toEqual([])

  expect([stdout.trim().split(' ').at(-1)], scene.output).toEqual(
    folders.map((folder) => path.join(folder, 'report.html')),
  )
  expect(scene.find('out/*/report.html')).toHaveLength(1)
  expect(JSON.parse(scene.read('out/*/summary.json')), scene.output).toMatchObject({
    status: 'aborted',
    ending: { code: 'stopped', by },
  })
}

/** A killed command can't say or remove anything. Its agents must end, and the manual's command must remove the test data. */
async function checkKilled(scene: Scene, storage: Storage): Promise<void> {
  await vi.waitFor(() => expect(scene.processes()).toEqual([]), { timeout: 60_000, interval: 50 })
  // The folders of the agents are kept for --resume. A running --before-each has one for its PACELINE_RESULTS.
  expect(scene.left('tmp').filter((name) => !/^paceline-(run|results)-/.test(name))).toEqual([])

  // The probe only exists for a few calls, but nothing can remove it after a kill between them.
  const data = () => storage.left().filter((name) => !name.startsWith('.paceline-probe-'))
  if (data().length === 0) return

  const [plan = ''] = [...scene.find('out/*/plan.yaml'), ...scene.find('tmp/paceline-run-*/results/*/*/plan.yaml')]
  const runId = /load-[0-9a-f]{8}/.exec(data().join())?.[0] ?? ''
  const cleanup = scene.start(['run', plan, '--cleanup-run', runId, '--out', 'cleaned', ...storage.words.slice(1)])
  expect([(await cleanup.ended).code, data()], scene.output).toEqual([0, []])
}

export function momentNamed(name: string): Moment {
  return MOMENTS.find((one) => one.name === name) ?? expect.unreachable(name)
}

export function wayNamed(name: string): Way {
  return WAYS.find((one) => one.name === name) ?? expect.unreachable(name)
}
