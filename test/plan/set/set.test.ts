/** `--set` changes exactly the keys that it names, or says what was meant. */

import { describe, expect, it } from 'vitest'
import { Document, parse, visit } from 'yaml'
import { parseCommandLine } from '../../../src/cli/arguments/parse-arguments.ts'
import { ENTRY_KEYS, PLAN_KEYS } from '../../../src/cli/arguments/set-keys.ts'
import { withChanges } from '../../../src/plan/changes.ts'
import { type Plan, planOfText, requestSettingsOf } from '../../../src/plan/mod.ts'
import { keysAt } from '../../../src/plan/set/key-paths.ts'
import { Prng } from '../../sim/prng.ts'

const changed = (text: string, ...set: string[]): Promise<Plan> => planOfText(text, 'p.yaml', [], null, set)
const secondsOf = ({ stages }: Plan) => stages.map(({ expectedSeconds }) => expectedSeconds)

const SIMPLE = `# A comment
target: s3://old/
workload:
  - { op: put, path: new/, object_size: 1KiB }
`
const STAGES = `${SIMPLE}stages:
  - &first { name: v1.2, type: execute, duration: 5s }
  - { <<: *first, name: mixed }
`
const INHERITS = `${STAGES}  - { type: execute }\n`
const SAI3 = `${SIMPLE}distributed:\n  stages: [{ name: a, order: 1, config: { type: hybrid, max_duration: 5s } }]`
const FIO = `stages: [{ type: fio, env: { DIR: /old }, job: "[a]\\nrw=write\\nsize=1m\\ndirectory=\${DIR}" }]\n`

describe('the changed plan', () => {
  it.each([
    [INHERITS, 'stages.v1.2.duration=1s', [1, 5, 60]],
    [INHERITS, 'stages.2.duration=1s', [5, 1, 60]],
    [INHERITS, 'stages.execute.duration=1s', [5, 5, 1]],
    [INHERITS, 'stages.*.duration=1s', [1, 1, 60]],
    [INHERITS, 'stages.mixed.duration=null', [5, 60, 60]],
    [INHERITS, 'stages.mixed.duration=5s', [5, 5, 60]],
    [INHERITS, 'duration=1m', [5, 5, 60]],
    [SAI3, 'stages.a.duration=1s', [1]],
    [SAI3, 'stages.*.duration=1s', [1]],
    [`${INHERITS}duration: soon`, 'duration=1s', [5, 5, 1]],
    [`${INHERITS}typo: 1`, 'typo=null', [5, 5, 60]],
  ])('has the durations of case %#', async (text, setting, seconds) => {
    expect(secondsOf(await changed(text, setting))).toEqual(seconds)
  })

  it("keeps the rest of the text, and the plan's word for a key", async () => {
    const { yaml } = await changed(SIMPLE, 'workload.1.size=1MiB', 'workload.put.weight=2', 'expect.ops_above=1')
    expect(yaml).toBe(`${SIMPLE.replace('1KiB', '1MiB, weight: 2')}expect: { ops_above: 1 }\n`)
  })

  it.each(['a=b', 'a: b', '*.dat', 'run #2', '007', 'a, b]'])('has the text %s', async (text) => {
    const plan = await changed(SIMPLE, `name=${text}`, `tags.a.b=${text}`)
    expect([plan.outline.name, plan.store?.tags]).toEqual([text, { 'a.b': text }])
  })

  it('names the stages that keep their own value', async () => {
    const { notices } = await changed(INHERITS, 'duration=1s')
    expect(notices[0]?.message).toContain('stages v1.2, mixed keep their own')
    expect((await changed(INHERITS, 'duration=1s', 'stages.*.duration=1s')).notices).toEqual([])
  })

  it('takes settings for stages that a flag leaves out', async () => {
    const { yaml } = await planOfText(SIMPLE, 'p.yaml', [], 'earlier', ['duration=1s'])
    expect(parse(yaml)).toMatchObject({ duration: '1s', cleanup_run: 'earlier' })
  })

  it('shows its requests without secrets', async () => {
    const plan = await changed(SIMPLE, 'headers.x-token=hidden', 'encryption=sse-s3')
    expect(requestSettingsOf(plan)).toEqual(['encryption=sse-s3', 'headers.x-token=...'])
  })
})

describe('refusals', () => {
  it.each([
    ['duration=10s', "no effect on this plan's work. Did you mean --set 'stages.*.duration=10s'?"],
    ['duration=60s', 'no effect'],
    ['stages.duration=1s', "--set 'stages.*.duration=1s'"],
    ['mixed.duration=1s', '--set stages.mixed.duration=1s'],
    ['stages.mixed.concurency=4', '--set stages.mixed.concurrency=4'],
    ['stages.*.concurrency=4', '--set concurrency=4'],
    ['stages.mixd.duration=1s', 'Did you mean "mixed"?'],
    ['stages.0.duration=1s', 'a number from 1'],
    ['stages[1].duration=1s', 'count items from 1'],
    ['processes=2', 'is ignored'],
    ['error_handling.max_retries=2', 'without retry_on_error'],
    ['concurrency=', 'the value is missing'],
    ['headers={a: b', "isn't valid YAML"],
    ['stages.*.duration=x', /^--set stages\.\*\.duration: must be a duration.*$/],
    ['multi_endpoint.strategy=round_robin', /^--set multi_endpoint.strategy: multi_endpoint.endpoints is missing/],
    ['concurrency=1 concurrency=2', 'a later --set concurrency'],
    ['target=/mnt checksum=md5', 'it is for object storage'],
  ])('%s', async (settings, message) => {
    await expect(changed(STAGES, ...settings.split(/ (?=\w+=)/))).rejects.toThrow(message)
  })

  it('names all stages of a sweep whose steps have their own', async () => {
    const stages = [1, 2].map((agents) => `{ name: read-agents${agents}, type: execute }`)
    await expect(changed(`${SIMPLE}stages: [${stages.join()}]\n`, 'stages.read.shift=1')).rejects.toThrow(
      'It has read-agents1, read-agents2: give each its own --set',
    )
  })

  it('other problems keep their lines', async () => {
    await expect(changed(`${STAGES}verify: 7`, 'stages.1.duration=1s')).rejects.toThrow(/^p.yaml:8:9: .*\n +verify: 7/)
  })

  it.each([
    ['prepare: { ensure_objects: [{ base_uri: "s3://old/d/", count: 1 }] }', 'prepare.ensure_objects.1.base_uri=d/'],
    ['multi_endpoint: { endpoints: ["s3://old/"] }', 'multi_endpoint=null'],
    ['distributed: { agents: [{ id: a, target_override: /a }] }', 'distributed.agents.a.target_override=/a'],
    ['stages: [{ type: execute }, { type: replay, log: /log.tsv, target: /a }]', 'stages.replay.target=/b'],
    [FIO.replace('[', '[{ type: execute }, '), 'stages.fio.env.DIR=/new'],
  ])('target, beside %s', async (more, cure) => {
    await expect(changed(SIMPLE + more, 'target=s3://new/')).rejects.toThrow('names other places')
    expect((await changed(SIMPLE + more, 'target=s3://new/', cure)).targetsFor('b')).toEqual(['s3://new/'])
  })
})

describe('the command line', () => {
  it.each([
    ['profile t --set duration=1s', 'use --time'],
    ['diagnose t --set target=/a', 'only takes keys for requests'],
    ['accept t --for etcd --set expect.p99_below=1h', 'only takes keys for requests'],
    ['run p --set duration 10s', 'KEY=VALUE as one word'],
    ['run --resume r --set duration=1s', 'takes no plan, --set'],
    ['run --attach r --set duration=1s', '--set: cannot be combined with --attach'],
  ])('refuses %s', (line, message) => {
    expect(() => parseCommandLine(line.split(' '), {})).toThrow(message)
  })

  it('lets a profile take the barrier that its last screen advises', () => {
    expect(() => parseCommandLine('profile t --set barrier.type=majority'.split(' '), {})).not.toThrow()
  })

  it('knows the keys of plans', () => {
    const setByPaceline = ['cleanup_run', 'left_behind', 'agent_names']
    expect([...PLAN_KEYS, ...setByPaceline].sort()).toEqual(keysAt({}, []).used.sort())
    expect(keysAt({ workload: [{}] }, ['workload', 0]).used).toEqual(expect.arrayContaining([...ENTRY_KEYS]))
  })
})

describe('random changes of random texts', () => {
  const TEXTS = ['a', '1s', 'a: b', '*', '# x', 'x #y', 'null', '', 'two\nlines\n', '[', "'", '"', 'a,b', ' a', '&a']
  const KEYS = ['a', 'b', 'c.d', 'e f']
  const pick = <T>(random: Prng, all: readonly T[]): T => all[Math.floor(random.next() * all.length)] as T
  const valuesOf = (text: string) => JSON.parse(JSON.stringify(parse(text, { merge: true, maxAliasCount: -1 })))

  /** Mappings that are used again become aliases. */
  function drawMapping(random: Prng, depth: number, earlier: object[]): object {
    const keys = KEYS.filter(() => random.chance(0.6))
    const merged = earlier.length > 0 && random.chance(0.3) ? { '<<': pick(random, earlier) } : {}
    const mapping = { ...merged, ...Object.fromEntries(keys.map((key) => [key, draw(random, depth - 1, earlier)])) }
    earlier.push(mapping)
    return mapping
  }

  function draw(random: Prng, depth: number, earlier: object[]): unknown {
    if (depth === 0 || random.chance(0.3)) return pick(random, TEXTS)
    if (earlier.length > 0 && random.chance(0.2)) return pick(random, earlier)
    if (random.chance(0.3)) return [draw(random, depth - 1, earlier), draw(random, depth - 1, earlier)]
    return drawMapping(random, depth, earlier)
  }

  function drawText(random: Prng): string {
    const document = new Document(drawMapping(random, 3, []))
    visit(document, {
      Collection(_, node) {
        node.flow = random.chance(0.3)
      },
    })
    return random.chance(0.2) ? JSON.stringify(valuesOf(String(document)), null, 2) : String(document)
  }

  it('change one value and no other', () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Prng(seed)
      const text = drawText(random)
      const wanted = valuesOf(text)

      let holder = wanted
      let key: string | number = pick(random, KEYS)
      const path: (string | number)[] = [key]
      while (typeof holder[key] === 'object' && random.chance(0.8)) {
        holder = holder[key]
        key = Array.isArray(holder) ? pick(random, [0, 1]) : pick(random, KEYS)
        path.push(key)
      }
      const value = typeof key === 'string' && random.chance(0.2) ? undefined : draw(random, 1, [])
      holder[key] = value

      expect(valuesOf(withChanges(text, [{ path, value }])), `seed ${seed}`).toEqual(wanted)
    }
  })
})
