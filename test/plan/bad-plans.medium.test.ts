/** Plans with errors are refused quickly, with a code, a place, and what to do. */

import { describe, expect, it } from 'vitest'
import { PlanError, parsePlan } from '../../src/plan/mod.ts'
import { Prng } from '../sim/prng.ts'
import { refusal } from './helpers.ts'

const GOOD = `target: null:///x/
concurrency: 2
duration: 1s
prepare:
  ensure_objects:
    - { base_uri: data/, count: 10, size: 4KiB }
workload:
  - { op: get, path: 'data/*', weight: 3 }
  - { op: put, path: 'new/', object_size: 4KiB }
distributed:
  agents: [{ id: a }, { id: b }]
  stages:
    - { name: check, order: 1, type: validation }
    - { name: fill, order: 2, config: { type: prepare } }
    - { name: read, order: 3, config: { type: execute, duration: 1s } }
`

function changed(from: string, to: string): string {
  expect(GOOD).toContain(from)
  return GOOD.replace(from, to)
}

it('the plan that the others are made from is valid', () => {
  expect(parsePlan(GOOD).stages.map(({ name }) => name)).toEqual(['check', 'fill', 'read'])
})

const INVALID: readonly [what: string, yaml: string, message: RegExp][] = [
  [
    'an unknown key',
    changed('concurrency', 'concurency'),
    /^p\.yaml:2:1: unknown key "concurency"; did you mean "concurrency"\?\n {4}concurency: 2\n {4}\^$/,
  ],
  [
    'an unknown key without a value',
    changed('duration: 1s', 'nonsense:'),
    /:3:1: unknown key "nonsense"; allowed here: addressing, agent_names, answer, barrier, before, cache, /,
  ],
  [
    'an unknown key in a stage',
    changed('duration: 1s }', 'durations: 1s }'),
    /:15:56: unknown key "distributed\.stages\[2\]\.config\.durations"; did you mean "duration"/,
  ],
  [
    'a key of another type of stage',
    changed('type: validation', 'type: validation, command: x'),
    /unknown key "distributed\.stages\[0\]\.command"; it belongs in a stage of type custom/,
  ],
  [
    'a key that belongs in the config of its stage',
    changed('config: { type: execute, duration: 1s }', 'duration: 1s, config: { type: execute }'),
    /:15:31: unknown key "distributed\.stages\[2\]\.duration"; it belongs in "distributed\.stages\[2\]\.config"\n/,
  ],
  [
    'a key of prepare at the top',
    changed('concurrency: 2', 'skip_verification: true'),
    /"skip_verification"; it belongs in "prepare"\n/,
  ],
  ['no stages in the list', 'target: null://x/\nstages: []\n', /:2:9: stages is empty/],
  ['agents at the top', 'target: null://x/\nagents: []\n', /:2:1: unknown key "agents"; it belongs in "distributed"\n/],
  [
    'a key two levels too high',
    changed('concurrency: 2', 'heartbeat_interval: 2'),
    /"heartbeat_interval"; it belongs in "barrier" or "distributed\.barrier_sync"\n/,
  ],
  ['the key __proto__', changed('concurrency: 2', '__proto__: 2'), /:2:1: unknown key "__proto__"/],
  [
    'a negative number',
    changed('concurrency: 2', 'concurrency: -2'),
    /:2:14: concurrency must be a whole number from 1 to 65536, not -2/,
  ],
  ['zero lanes', changed('concurrency: 2', 'concurrency: 0'), /concurrency must be a whole number from 1/],
  ['a fraction of a lane', changed('concurrency: 2', 'concurrency: 1.5'), /concurrency must be a whole number/],
  [
    'not a number',
    changed('count: 10', 'count: .nan'),
    /:6:33: prepare\.ensure_objects\[0\]\.count must be .* not "\.nan"/,
  ],
  ['infinity', changed('count: 10', 'count: .inf'), /count must be .* not "\.inf"/],
  [
    'a huge number',
    changed('count: 10', 'count: 1e300'),
    /count must be a whole number from 0 to 1000000000000, not "1e300"/,
  ],
  ['wrong separators', changed('count: 10', "count: '1,00'"), /count must be .* not "1,00"/],
  ['a huge size', changed('size: 4KiB }', 'size: 9999999 PiB }'), /\.size must be at most 4PiB, not "9999999 PiB"/],
  [
    'a size just above the limit',
    changed('size: 4KiB }', 'size: 4097TiB }'),
    /\.size must be at most 4PiB, not "4097TiB"/,
  ],
  [
    'a size below the limit',
    changed('weight: 3 }', 'weight: 3, range_size: 0 }'),
    /\.range_size must be at least 1B, not 0/,
  ],
  [
    'a time beyond the limits',
    changed('duration: 1s\n', 'duration: 53w\n'),
    /:3:11: duration must be at most 366d, not "53w"/,
  ],
  [
    'a time below the limit',
    changed('duration: 1s\n', 'perf_log: { interval: 1ms }\n'),
    /interval must be at least 100ms, not "1ms"/,
  ],
  [
    'a rate beyond the limit',
    changed('duration: 1s\n', 'io_rate: { iops: 1e12 }\n'),
    /iops must be max, or a whole number up to 1000000000, not "1e12"/,
  ],
  [
    'an unknown unit of size',
    changed('object_size: 4KiB', 'object_size: 4 parsecs'),
    /:9:43: workload\[1\]\.object_size must be a size such as 4KiB, not "4 parsecs"/,
  ],
  [
    'a negative size',
    changed('object_size: 4KiB', 'object_size: -4'),
    /object_size must be a size such as 4KiB, not -4/,
  ],
  [
    'an unknown unit of time',
    changed('duration: 1s\n', 'duration: 3 fortnights\n'),
    /:3:11: duration must be a duration such as 30s or 5m, not "3 fortnights"/,
  ],
  ['a negative time', changed('duration: 1s\n', 'duration: -1s\n'), /duration must be a duration/],
  ['a list for a size', changed('size: 4KiB }', 'size: [1] }'), /\.size\[0\] must be a mapping such as .* use steps/],
  [
    'a mapping for text',
    changed('target: null:///x/', 'target: { a: b }'),
    /:1:9: target must be a URI .* not a mapping/,
  ],
  [
    'text for a list',
    changed(
      "workload:\n  - { op: get, path: 'data/*', weight: 3 }\n  - { op: put, path: 'new/', object_size: 4KiB }",
      'workload: get',
    ),
    /:7:11: workload must be a list, not "get"/,
  ],
  [
    'a list for a mapping',
    changed('agents: [{ id: a }, { id: b }]', 'barrier_sync: [a]'),
    /distributed\.barrier_sync must be a mapping of keys to values, not a list/,
  ],
  [
    'two agents with the same name',
    changed('{ id: b }', '{ id: a }'),
    /:11:29: distributed\.agents\[1\]\.id: "a" is already the id of another agent/,
  ],
  [
    'an agent name that no peer can have',
    changed('{ id: b }', '{ id: "b c" }'),
    /:11:29: distributed\.agents\[1\]\.id must be the --name of a peer, 1 to 64 letters, .*, not "b c"/,
  ],
  [
    'a duplicate order',
    changed('order: 3', 'order: 1'),
    /:15:28: distributed\.stages\[2\]\.order: stage "check" already has order 1/,
  ],
  ['a missing order', changed(', order: 3', ''), /:15:7: distributed\.stages\[2\]\.order is missing/],
  ['a negative order', changed('order: 3', 'order: -1'), /order must be a whole number/],
  ['a missing count', changed(', count: 10', ''), /:6:7: prepare\.ensure_objects\[0\]\.count is missing/],
  [
    'an unknown type',
    changed('type: validation', 'type: validate'),
    /:13:\d+: distributed\.stages\[0\]\.type must be one of validation, prepare, .*, preflight, not "validate"/,
  ],
  ['a missing type', changed(', type: validation', ''), /distributed\.stages\[0\]\.type is missing/],
  [
    'a wrong completion',
    changed('type: validation', 'type: validation, completion: duration'),
    /completion: a validation stage ends by validation_passed, not by duration/,
  ],
  [
    'an unknown policy',
    changed('type: validation', 'type: validation, barrier: { type: most }'),
    /barrier\.type must be one of all_or_nothing, majority, best_effort, not "most"/,
  ],
  [
    'a stage name that leads to another folder',
    changed('name: check', 'name: ../check'),
    /:13:15: distributed\.stages\[0\]\.name must be a name without slashes/,
  ],
  [
    'a stage name of dots',
    changed('name: check', "name: '..'"),
    /name must be a name without slashes that does not start with a dot/,
  ],
  ['a stage name of blanks', changed('name: check', "name: '  '"), /name must be a name/],
  ['a stage name with a line break', changed('name: check', 'name: "a\\nb"'), /name must be a name/],
  [
    'a very long stage name',
    changed('name: check', `name: ${'x'.repeat(200)}`),
    /name must be a name of at most 100 characters/,
  ],
  [
    'a folder mask that leads to another folder',
    changed(
      '  ensure_objects',
      "  directory_structure: { width: 1, depth: 1, dir_mask: '../../%d/%d' }\n  ensure_objects",
    ),
    /dir_mask must be a file name with two numbers .* and no slash/,
  ],
  [
    'a count that is not the number of files in the tree',
    changed('  ensure_objects', '  directory_structure: { width: 2, depth: 2, files_per_dir: 3 }\n  ensure_objects'),
    /count must be 0 or 12, the number of files in directory_structure, not 10/,
  ],
  [
    'a count for a tree without files',
    changed('  ensure_objects', '  directory_structure: { width: 2, depth: 2 }\n  ensure_objects'),
    /count is 10, but directory_structure has no files: set its files_per_dir/,
  ],
  [
    'a tree with too many files',
    changed(
      '  ensure_objects',
      '  directory_structure: { width: 1000000, depth: 30, files_per_dir: 3 }\n  ensure_objects',
    ),
    /directory_structure has too many files: use a smaller width or depth/,
  ],
  [
    'another kind of URI',
    changed('null:///x/', 'ftp://host/'),
    /:1:9: target must be a URI or a full path such as .*, not "ftp:\/\/host\/"; use file:\/\//,
  ],
  [
    'file:// with two slashes instead of three',
    changed('null:///x/', 'file://tmp/x/'),
    /:1:9: target: Cannot use file:\/\/tmp\/x\/: the path must be absolute \(file:\/\/\/tmp\/x\/\)\n/,
  ],
  [
    'direct:// with two slashes in a workload',
    changed("path: 'new/'", 'path: direct://new/'),
    /workload\[1\]\.path: .* \(direct:\/\/\/new\/\)/,
  ],
  ['s3:// without a bucket', changed('null:///x/', 's3://'), /:1:9: target: Cannot use s3:\/\/: the bucket is missing/],
  [
    'a put without a size',
    changed(', object_size: 4KiB', ''),
    /:9:5: workload\[1\] is a put and needs object_size or size_spec/,
  ],
  [
    'min_size above max_size',
    changed('size: 4KiB }', 'min_size: 8KiB, max_size: 4KiB }'),
    /min_size is larger than max_size/,
  ],
  [
    'min above max in a size_spec',
    changed('size: 4KiB }', 'size_spec: { type: uniform, min: 8KiB, max: 4KiB } }'),
    /:6:48: prepare\.ensure_objects\[0\]\.size_spec min is larger than max/,
  ],
  [
    'an unknown distribution',
    changed('size: 4KiB }', 'size_spec: { type: zipf, min: 1 } }'),
    /size_spec\.type must be uniform, lognormal, log_uniform or fixed, not "zipf"/,
  ],
  [
    'a workload in which all weights are 0',
    changed('weight: 3', 'weight: 0').replace('object_size', 'weight: 0, object_size'),
    /stage "read": all weights are 0/,
  ],
  [
    'an execute stage without a workload',
    changed(
      "workload:\n  - { op: get, path: 'data/*', weight: 3 }\n  - { op: put, path: 'new/', object_size: 4KiB }\n",
      '',
    ),
    /stage "read" needs a workload/,
  ],
  [
    'a prepare stage without objects',
    changed('prepare:\n  ensure_objects:\n    - { base_uri: data/, count: 10, size: 4KiB }\n', ''),
    /stage "fill" needs a prepare section/,
  ],
  ['an empty list of stages', 'target: null:///x/\ndistributed: { stages: [] }\n', /distributed\.stages is empty/],
  [
    'an empty command',
    changed('type: validation', "type: custom, command: ''"),
    /command must be a command, not an empty text/,
  ],
  [
    'an invalid name of an environment variable',
    changed('type: validation', 'type: custom, command: x, env: { "a b": c }'),
    /env\.a b: must be the name of an environment variable/,
  ],
  [
    'an empty list of endpoints',
    changed('concurrency: 2', 'multi_endpoint: { endpoints: [] }'),
    /multi_endpoint\.endpoints must have at least 1 entries/,
  ],
]

describe('PLAN_INVALID, with its place, for', () => {
  it.each(INVALID)('%s', (_, yaml, message) => {
    const error = refusal(yaml)
    expect(error.message).toMatch(message)
    expect(error).toMatchObject({ code: 'PLAN_INVALID', exitCode: 2 })
  })
})

const bomb = `a: &a [1,1,1,1,1,1,1,1,1,1]
${[...'bcdefghi'].map((name, at) => `${name}: &${name} [${Array(10).fill(`*${'abcdefghi'[at]}`).join(',')}]`).join('\n')}
`

const SYNTAX: readonly [what: string, text: string, message: RegExp][] = [
  ['an empty file', '', /:1:1: a plan is a mapping/],
  ['a file of blanks', ' \n\n', /a plan is a mapping/],
  ['nothing but a comment', '# nothing\n', /a plan is a mapping/],
  ['a list', '- a\n', /a plan is a mapping/],
  ['a word', 'hello', /a plan is a mapping/],
  ['null', 'null\n', /a plan is a mapping/],
  [
    'two documents',
    `${GOOD}---\n${GOOD}`,
    /:16:1: a second plan begins here \(---\): give each plan a file of its own/,
  ],
  ['an open list', 'target: [a\n', /p\.yaml:2:1: /],
  ['a syntax error further down', changed('order: 2, ', 'order: 2 ]'), /p\.yaml:14:\d+: /],
  [
    'a duplicate key',
    changed('concurrency: 2', 'concurrency: 2\nconcurrency: 3'),
    /:3:1: the key "concurrency" occurs twice/,
  ],
  ['a key that is a list', '[a, b]: c\n', /a key must be a word, not a list/],
  ['zero bytes', '\0\0\0\0', /p\.yaml:1:1: /],
  ['escape codes, which it does not repeat', '"\\e]0;x\\a": *b', /^[^\p{Cc}]+\n[^\p{Cc}]+\n[^\p{Cc}]+$/u],
  ['a merge of a word', 'target: null://x/\n<<: word\n', /:2:5: << takes a mapping, or a list of mappings/],
  ['a mapping merged into itself', 'a: &a { <<: *a }\n', /nested more than 64 deep/],
  ['two merge keys in one mapping', 'a: &a { b: 1 }\nc: { <<: *a, <<: *a }\n', /:2:14: the key "<<" occurs twice/],
  ['merges that multiply', bomb.replaceAll(/\[(\*.*)\]/g, '{ <<: [$1] }'), /aliases repeat too much|takes a mapping/],
  ['an unknown alias', 'target: *nobody\n', /nobody/],
  ['aliases that multiply (billion laughs)', bomb, /aliases repeat too much/],
  ['a list that contains itself', 'a: &a [*a]\n', /nested more than 64 deep|aliases repeat too much/],
  ['deep lists', `a: ${'['.repeat(500)}${']'.repeat(500)}\n`, /nested more than 64 deep/],
  ['very deep lists', `a: ${'['.repeat(100_000)}`, /nested more than 64 deep|p\.yaml:1:/],
  [
    'very deep mappings',
    `${Array.from({ length: 1000 }, (_, at) => `${' '.repeat(at)}a:`).join('\n')}\n`,
    /nested more than 64 deep/,
  ],
]

describe('PLAN_SYNTAX for', () => {
  it.each(SYNTAX)('%s', (_, text, message) => {
    const error = refusal(text)
    expect(error.message).toMatch(message)
    expect(error).toMatchObject({ code: 'PLAN_SYNTAX', exitCode: 2 })
  })
})

describe('merge keys', () => {
  const merging = (more: string) => `target: null://x/
workload:
  - &get { op: get, path: a, weight: 5, range_size: 1KiB }
  - &few { weight: 1, op: stat, path: c }
  - { <<: *get, path: b }
  - { path: d, <<: [*few, *get]${more} }
`

  it('add missing keys from a mapping, or from the first of several', () => {
    const work = parsePlan(merging('')).stages.at(-1)?.workFor('a')
    expect(work).toMatchObject({
      ops: [
        { op: 'get', weight: 5 },
        { op: 'stat', weight: 1 },
        { op: 'get', uris: ['null://x/b'], weight: 5, rangeBytes: 1024 },
        { op: 'stat', uris: ['null://x/d'], weight: 1, rangeBytes: 1024 },
      ],
    })
  })

  it('report problems where the text is', () => {
    expect(refusal(merging(', wait: 1')).message).toMatch(/^p\.yaml:6:34: unknown key "workload\[3\]\.wait"/)
    expect(refusal(merging('').replace('1KiB', 'much')).message).toMatch(
      /^p\.yaml:3:53: workload\[0\]\.range_size must/,
    )
    expect(refusal(merging('').replace('op: stat', 'op: start')).message).toMatch(
      /p\.yaml:4:27: workload\[3\]\.op must/,
    )
  })
})

it('a plan of more than a megabyte is refused as too large', () => {
  expect(refusal(`a: ${'x'.repeat(1024 * 1024)}`).code).toBe('PLAN_TOO_LARGE')
})

it('of twenty thousand unknown keys, twenty are listed', () => {
  const lines = Array.from({ length: 20_000 }, (_, at) => `wrong${at}: 1`).join('\n')
  const { message } = refusal(lines)
  expect(message.split('\n')).toHaveLength(61)
  expect(message).toMatch(/\.\.\. and 21 more problems$/)
})

const MEGABYTE = 1_000_000

/** Texts that are small enough to be read, but designed to cost time or memory. */
const BOMBS: readonly [what: string, text: string][] = [
  ['values', `a: [${'1,'.repeat(MEGABYTE / 2)}]`],
  ['items', '- a\n'.repeat(MEGABYTE / 4)],
  ['empty lines', '\n'.repeat(MEGABYTE)],
  ['comments', '#\n'.repeat(MEGABYTE / 2)],
  ['open lists', '['.repeat(MEGABYTE)],
  ['open mappings', '{a: '.repeat(MEGABYTE / 4)],
  ['lists in lists', '- '.repeat(MEGABYTE / 2)],
  ['keys of keys', '? '.repeat(MEGABYTE / 2)],
  ['mappings on one line', 'a: '.repeat(MEGABYTE / 3)],
  ['aliases', `a: &a [1]\nb: [${'*a,'.repeat(MEGABYTE / 3)}]`],
  ['merges', '<<: *a\n'.repeat(MEGABYTE / 8)],
  ['tags', '!!x '.repeat(MEGABYTE / 4)],
  ['directives', '%YAML 1.2\n'.repeat(MEGABYTE / 10)],
  ['documents', '---\n'.repeat(MEGABYTE / 4)],
  ['lines of a text', `target: >\n${' x\n\n'.repeat(MEGABYTE / 4)}`],
  ['escapes', `target: "${'\\u0041'.repeat(MEGABYTE / 6)}"`],
  ['digits', `concurrency: ${'9'.repeat(MEGABYTE)}`],
  ['digits of a duration', `duration: ${'9'.repeat(MEGABYTE - 20)}!`],
  ['letters of a key', `? ${'x'.repeat(MEGABYTE)}\n: 1`],
  ['stages', `distributed:\n  stages:\n${'    - { name: s, order: 1, wrong: 2 }\n'.repeat(MEGABYTE / 40)}`],
]

it.each(BOMBS)('a megabyte of %s is refused quickly', (_, text) => {
  const before = process.cpuUsage()
  expect(refusal(text).message.length).toBeLessThan(20_000)
  const { user, system } = process.cpuUsage(before)
  // CPU time, because other programs may use this machine too.
  expect((user + system) / 1000).toBeLessThan(2500)
})

it('a long list on one line does not count as nesting', () => {
  const pairs = Array.from({ length: 200 }, (_, at) => `K${at}: v`).join(', ')
  const plan = parsePlan(changed('type: validation', `type: custom, command: x, env: { ${pairs} }`))
  expect(plan.stages[0]?.workFor('a')).toMatchObject({ env: { K199: 'v' } })
})

it('aliases that repeat little are allowed', () => {
  const plan = parsePlan(
    changed('{ base_uri: data/, count: 10, size: 4KiB }', '&set { base_uri: data/, count: 10 }\n    - *set'),
  )
  expect(plan.stages[1]?.workFor('a')).toMatchObject({ objects: [{ count: 10 }] })
})

it('a randomly damaged plan is accepted or refused, never a crash', () => {
  const random = new Prng(20_261_125)
  const scraps = [
    '[',
    ']',
    '{',
    '}',
    ':',
    '- ',
    '"',
    "'",
    '&a ',
    '*a',
    '!!binary ',
    '|',
    '>',
    '\t',
    '\n',
    '#',
    '%',
    '@',
    '0x',
    '-',
    '1e999',
    '~',
    '\u0000',
    '\u{1f600}',
    ' '.repeat(40),
    '<<: ',
    '? ',
  ]
  for (let round = 0; round < 400; round++) {
    let text = GOOD
    for (let changes = 1 + random.int(0, 4 - 1); changes > 0; changes--) {
      const at = random.int(0, text.length - 1)
      const length = random.int(0, 3 - 1) === 0 ? random.int(0, 30 - 1) : 0
      text =
        text.slice(0, at) +
        (random.int(0, 4 - 1) === 0 ? '' : (scraps[random.int(0, scraps.length - 1)] ?? '')) +
        text.slice(at + length)
    }
    try {
      parsePlan(text)
    } catch (error) {
      if (!(error instanceof PlanError)) throw new Error(`round ${round}: ${error}\n${text}`, { cause: error })
    }
  }
})
