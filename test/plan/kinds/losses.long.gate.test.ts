/** Whatever the kind of stage, a user's own plan needs --allow to destroy what it doesn't own, and only for that. */

import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { resolveContainment } from '../../../src/io/mod.ts'
import { parsePlan, toPlanSpec } from '../../../src/plan/mod.ts'
import { laneTag } from '../../../src/work/objects/collections.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { createTestRuntime } from '../../agent/test-runtime.ts'
import { tempFolder } from '../../io/helpers.ts'
import { hasFio } from '../../io/kinds/fio/fio-program.ts'
import { setEnvironment, startStorage } from '../../io/stores/s3-servers.ts'

let folder: string
let target: string
let precious: string
beforeEach(() => {
  folder = realpathSync(tempFolder())
  mkdirSync(`${folder}/data`)
  target = `file://${folder}/data/`
  precious = `${folder}/data/notes.txt`
  writeFileSync(precious, 'precious')
  setEnvironment({ XDG_CACHE_HOME: `${folder}/cache` })
})

const validation = { type: 'validation' }

/** Runs a plan as `paceline run` does, until a stage fails. Returns the last result of each agent. */
async function run(
  stages: readonly object[],
  { allow = [] as string[], agents = 1, keys = {}, isOwnPlan = true } = {},
): Promise<StageResult[]> {
  const listed = stages.map((stage, order) => ({ order, ...stage }))
  const plan = parsePlan(JSON.stringify({ concurrency: 1, ...keys, distributed: { stages: listed } }))
  const members = Array.from({ length: agents }, (_, at) => ({ peer: `peer-${at}`, name: `a${at}`, incarnation: '1' }))
  const spec = toPlanSpec(plan, 's')
  const ballot = { term: 1, peer: 'peer-0' }
  const times = { sequence: 0, startAt: 0, armMs: 10_000 }
  const start = { kind: 'start', plan: { number: 1, uid: '1' }, ballot, leader: 'a0', spec, members, ...times } as const
  const containment = resolveContainment(allow, false)
  const ownPlan = isOwnPlan ? plan.hash : null
  const common = { runId: 'r', containment, ownPlan, endpoint: null, start, versionOf: () => undefined }
  const runtimes = members.map((self) => createTestRuntime({ ...common, self }))
  try {
    let results: StageResult[] = []
    for (const { position } of plan.stages) {
      const options = { startAt: 0, signal: new AbortController().signal }
      results = await Promise.all(
        runtimes.map(async (runtime) => (await runtime.armer.arm(position, members)).run(options)),
      )
      if (results.some(({ status }) => status === 'failed')) break
    }
    return results
  } finally {
    await Promise.all(runtimes.map((runtime) => runtime.close()))
  }
}

/** A stage that replays "OP name" lines, in which "old/" stands for the target. */
function replay(lines: readonly string[], to = target): object {
  const log = `${folder}/${lines.join().replace(/\W/g, '_')}.tsv`
  const rows = lines.map((line, at) => `${line.replace(' ', '\t4\tfile:///old/')}\t2026-03-04T10:00:0${at}Z\n`)
  writeFileSync(log, `op\tbytes\tfile\tstart\n${rows.join('')}`)
  return { type: 'replay', log, speed: 'max', from: 'file:///old/', target: to }
}

/** A name that a put of these runs may have. */
const PUT = `${laneTag({ run: 'r', plan: 1, sequence: 9, agent: 'a0' }, 0)}0`

const OK = [{ status: 'ok' }]

function expectRefusal(results: readonly StageResult[], reason: string | RegExp): void {
  const refused = results.find(({ code }) => code === 'NOT_ALLOWED')
  expect(refused?.reason).toMatch(reason)
  expect(refused?.reason).toContain('add --allow ')
  expect(readFileSync(precious, 'utf8')).toBe('precious')
}

describe('a replay', () => {
  it.each([
    ['DELETE', 'deletes'],
    ['PUT', 'overwrites'],
  ])('with a %s of an existing file is refused before it changes anything', async (op, does) => {
    const stage = replay(['PUT new', `${op} notes.txt`])
    expectRefusal(await run([validation, stage], { agents: 2 }), `${does} ${target}notes.txt`)
    expectRefusal(await run([stage]), `${does} ${target}notes.txt`)
    expect(readdirSync(`${folder}/data`)).toEqual(['notes.txt'])
  })

  it('runs with the flags that its refusal names', async () => {
    const stages = [validation, replay(['DELETE notes.txt'])]
    const [refused] = await run(stages)
    const allow = [...(refused?.reason ?? '').matchAll(/--allow (\S+)/g)].map(([, place = '']) => place)
    expect(await run(stages, { allow })).toMatchObject(OK)
    expect(existsSync(precious)).toBe(false)
  })

  it('may write, overwrite and delete new names beside foreign files, also in several stages', async () => {
    const stages = [validation, replay(['PUT a', 'PUT b', 'GET notes.txt']), replay(['PUT b', 'DELETE a'])]
    expect(await run(stages, { agents: 2 })).toMatchObject([...OK, ...OK])
    expect(readdirSync(`${folder}/data`).sort()).toEqual(['b', 'notes.txt'])
  })

  it('may delete what the plan prepares, and no other number', async () => {
    const keys = { target, prepare: { ensure_objects: [{ count: 2, size: 4 }] } }
    expect(await run([{ type: 'prepare' }, replay(['DELETE prepared-00000001.dat'])], { keys })).toMatchObject(OK)
    writeFileSync(`${folder}/data/prepared-00000002.dat`, '')
    expectRefusal(await run([replay(['DELETE prepared-00000002.dat'])], { keys }), 'prepared-00000002.dat')
  })

  it('may delete a prepared file whose mask has a digit beside the number', async () => {
    const structure = { width: 1, depth: 1, files_per_dir: 1, dir_mask: 'd%d_%d', file_mask: 'v2%d' }
    const keys = { target, prepare: { directory_structure: structure } }
    expect(await run([{ type: 'prepare' }, replay(['DELETE d1_1/v20'])], { keys })).toMatchObject(OK)
    expect(readdirSync(`${folder}/data/d1_1`)).not.toContain('v20')
  })

  it('may delete what the run has put', async () => {
    writeFileSync(`${folder}/data/${PUT}`, '')
    const put = { type: 'hybrid', expected_tasks: 1, workload: [{ op: 'put', size: 1 }] }
    expect(await run([put, replay([`DELETE ${PUT}`])], { keys: { target } })).toMatchObject(OK)
    expect(existsSync(`${folder}/data/${PUT}`)).toBe(false)
  })

  it('is refused for the name of an object that the plan prepares at another endpoint', async () => {
    const file = `${folder}/data/prepared-00000001.dat`
    writeFileSync(file, 'precious')
    const endpoints = [target, `file://${folder}/second/`]
    const keys = {
      multi_endpoint: { endpoints },
      prepare: { ensure_objects: [{ count: 2, size: 4, use_multi_endpoint: true }] },
    }
    expectRefusal(await run([{ type: 'prepare' }, replay(['DELETE prepared-00000001.dat'])], { keys }), file)
    expect(readFileSync(file, 'utf8')).toBe('precious')
  })

  it('is refused without a target too, in a place that the plan names for other stages', async () => {
    const log = `${folder}/log.tsv`
    writeFileSync(log, `op\tbytes\tfile\tstart\nDELETE\t0\t${target}notes.txt\t2026-03-04T10:00:00Z\n`)
    const keys = { target, prepare: { ensure_objects: [{ count: 1, size: 4 }] } }
    expectRefusal(await run([validation, { type: 'replay', log }], { keys }), 'notes.txt')
  })

  it('is refused if a link leads to the file', async () => {
    symlinkSync(`${folder}/data`, `${folder}/data/link`)
    expectRefusal(await run([validation, replay(['PUT link/notes.txt'])]), 'link/notes.txt')
  })

  it('is checked again after a command', async () => {
    const copy = { type: 'custom', command: 'cp', args: [precious, `${folder}/data/copy`] }
    expectRefusal(await run([validation, copy, replay(['DELETE copy'])]), `deletes ${target}copy`)
  })

  it('on object storage may put new objects, and is refused once they exist', async () => {
    const { base } = await startStorage()
    expect(await run([replay(['PUT a/b'], base)])).toMatchObject(OK)
    expect(await run([replay(['PUT a/c', 'GET a/b'], base)])).toMatchObject(OK)
    expectRefusal(await run([replay(['DELETE a/b'], base)]), `deletes ${base}a/b`)
  })
})

describe('a workload', () => {
  const doing = (op: string, path: string) => ({
    type: 'hybrid',
    expected_tasks: 2,
    workload: [{ op, path, size: 8, block_size: 4 }],
  })

  it.each(['delete', 'write', 'rename', 'setattr'])('may only %s its own objects', async (op) => {
    const keys = { target, prepare: { ensure_objects: [{ base_uri: 'own/', count: 2, size: 8 }] } }
    for (const path of ['*.txt', 'notes.txt']) expectRefusal(await run([doing(op, path)], { keys }), "doesn't create")
    expectRefusal(await run([validation, doing('put', ''), doing(op, '*')], { keys: { target } }), "doesn't create")
    expect(await run([validation, { type: 'prepare' }, doing(op, 'own/*')], { keys })).toMatchObject(OK)
  })

  it.each(['delete', 'rename'])('may %s what it has put, also after a command', async (op) => {
    const stages = [validation, doing('put', 'new/'), { type: 'custom', command: 'true' }, doing(op, 'new/*')]
    expect(await run(stages, { keys: { target } })).toMatchObject(OK)
    expect(readdirSync(`${folder}/data/new`)).toHaveLength(op === 'delete' ? 0 : 2)
  })

  it.each([`copy-of-${PUT}`, `${PUT}/notes.txt`])(
    "is refused for %s, which only contains the run's tag",
    async (path) => {
      const file = `${folder}/data/new/${path}`
      mkdirSync(file.slice(0, file.lastIndexOf('/')), { recursive: true })
      writeFileSync(file, 'precious')
      expectRefusal(
        await run([doing('put', 'new/'), doing('delete', 'new/**')], { keys: { target } }),
        "doesn't create",
      )
      expect(readFileSync(file, 'utf8')).toBe('precious')
    },
  )

  it('may delete what it has put beside the objects that it has prepared', async () => {
    const keys = { target, prepare: { ensure_objects: [{ base_uri: 'own/', count: 1, size: 8 }] } }
    const stages = [validation, { type: 'prepare' }, doing('put', 'own/new-*'), doing('delete', 'own/new-*')]
    expect(await run(stages, { keys })).toMatchObject(OK)
    expect(readdirSync(`${folder}/data/own`)).toEqual(['prepared-00000000.dat'])
  })

  it('may delete the blocks that a trace has put', async () => {
    const log = `${folder}/trace.jsonl`
    writeFileSync(log, '{"timestamp":0,"input_length":512,"output_length":1,"hash_ids":[0,1]}\n')
    const trace = { type: 'replay', log, cache_blocks: 0, block_size: 100 }
    const [deleted] = await run([validation, trace, doing('delete', 'kv-cache/*')], { keys: { target } })
    expect(deleted?.stats).toMatchObject([{ op: 'delete', count: 2 }])
    expect(readdirSync(`${folder}/data/kv-cache`)).toEqual([])
  })

  it('on object storage may delete what it has put, but not beside other objects', async () => {
    const { base } = await startStorage()
    const stages = [validation, doing('put', 'new/'), doing('delete', 'new/*')]
    expect(await run(stages, { keys: { target: base } })).toMatchObject(OK)
    expect(await run([replay(['PUT new/other'], base)])).toMatchObject(OK)
    expectRefusal(await run(stages, { keys: { target: base } }), "doesn't create")
  })

  it('removes no foreign folder', async () => {
    mkdirSync(`${folder}/data/empty`)
    await run([doing('mkdir', ''), doing('rmdir', ''), doing('rmdir', ''), { type: 'cleanup' }], { keys: { target } })
    expect(readdirSync(`${folder}/data`).sort()).toEqual(['empty', 'notes.txt'])
  })
})

it('checkpoints, KV caches and puts need no --allow, and their cleanup leaves foreign files', async () => {
  const log = `${folder}/trace.jsonl`
  writeFileSync(log, '{"timestamp":0,"input_length":512,"output_length":1,"hash_ids":[0,1]}\n')
  const foreign = ['checkpoints/rank-0', 'kv-cache/block-0']
  for (const name of foreign) {
    mkdirSync(`${folder}/data/${name.split('/')[0]}`)
    writeFileSync(`${folder}/data/${name}`, 'precious')
  }
  const stages = [
    validation,
    { type: 'checkpoint', size: 100 },
    { type: 'replay', log, cache_blocks: 0, block_size: 100 },
    { type: 'hybrid', expected_tasks: 2, workload: [{ op: 'put', path: 'notes.txt', size: 1 }] },
    { type: 'cleanup' },
  ]
  const [cleaned] = await run(stages, { keys: { target } })
  expect(cleaned).toMatchObject({ status: 'ok', objects: { deleted: 5 } })
  for (const name of [...foreign, 'notes.txt']) expect(readFileSync(`${folder}/data/${name}`, 'utf8')).toBe('precious')
})

describe.runIf(hasFio)('a fio job', () => {
  const job = (options: string) => ({ type: 'fio', job: `[a]\n${options.replaceAll(' ', '\n')}\n` })

  it.each([
    ['filename=FILE rw=write size=4k', 'overwrites'],
    ['filename=FILE rw=randwrite bs=1', 'overwrites'],
    ['filename=FILE rw=write bs=1 size=8', 'overwrites'],
    ['filename_format=FILE rw=write size=4k', 'overwrites'],
    ['filename=FILE rw=read bs=1 unlink=1', 'deletes'],
    ['filename=FILE ioengine=filedelete bs=1', 'deletes'],
    ['filename=FILE rw=read size=4k', 'replaces'],
    ['opendir=FOLDER rw=write bs=1', 'overwrites the files in'],
  ])('with %s is refused', async (options, does) => {
    const stage = job(options.replace('FILE', precious).replace('FOLDER', `${folder}/data`))
    expectRefusal(await run([validation, stage]), does)
    expectRefusal(await run([stage]), does)
  })

  it('may read a foreign file, and overwrite it with --allow', async () => {
    expect(await run([validation, job(`filename=${precious} bs=1`)])).toMatchObject(OK)
    expect(await run([job(`filename=${precious} rw=write size=4k`)], { allow: [folder] })).toMatchObject(OK)
  })

  it('may use its own files again, in the same run and in the next one', async () => {
    const own = `filename=${folder}/data/own rw=write`
    const stages = [validation, job(`${own} size=8k`), job(`${own} size=4k`)]
    for (const _ of [1, 2]) expect(await run(stages)).toMatchObject(OK)
  })

  it.each([
    ['size', (file: string) => truncateSync(file, 100)],
    ['time', (file: string) => utimesSync(file, 1e9, 1e9)],
  ])("loses a file whose %s has changed since the run's end", async (_, change) => {
    const stages = [validation, job(`filename=${folder}/data/own rw=write size=4k`)]
    expect(await run(stages)).toMatchObject(OK)
    change(`${folder}/data/own`)
    expectRefusal(await run(stages), 'overwrites')
  })

  it('leaves a file that has changed since fio ended to the user, and cleans up the others', async () => {
    const replace = { type: 'custom', command: 'cp', args: [precious, `${folder}/data/a.0.1`] }
    const stages = [job(`directory=${folder}/data rw=write size=8k nrfiles=2`), replace, { type: 'cleanup' }]
    expect(await run(stages)).toMatchObject([{ reason: expect.stringContaining('a.0.1 has changed since fio ended') }])
    expect(readdirSync(`${folder}/data`).sort()).toEqual(['a.0.1', 'notes.txt'])
  })
})

it.each([
  ['its own plan', true, 'add'],
  ['a submitted plan', false, 'restart this node with'],
])('in its default folder, a node lets %s write, but destroy nothing foreign', async (_, isOwnPlan, how) => {
  vi.stubEnv('TMPDIR', folder)
  onTestFinished(() => void vi.unstubAllEnvs())
  mkdirSync(`${folder}/paceline/src`, { recursive: true })
  writeFileSync(`${folder}/paceline/src/main.c`, 'precious')
  const options = { keys: { target: `file://${folder}/paceline/` }, isOwnPlan }
  const once = (entry: object) => ({ type: 'hybrid', expected_tasks: 1, workload: [entry] })

  for (const path of ['src/', 'new/']) {
    const stages = [validation, once({ op: 'put', path, size: 1 }), once({ op: 'delete', path: `${path}*` })]
    const refusal = { code: 'NOT_ALLOWED', reason: expect.stringContaining(`${how} --allow file://${folder}/paceline`) }
    expect(await run(stages, options)).toMatchObject([path === 'src/' ? refusal : { status: 'ok' }])
  }
  expect(readdirSync(`${folder}/paceline/src`)).toEqual(['main.c'])
})
