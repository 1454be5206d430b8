/** `validate` refuses entries whose objects can't exist, and accepts those that may. */

import { expect, it } from 'vitest'
import { describePlan, PlanError, parsePlan, withAgents, withAnyAgents } from '../../src/plan/mod.ts'

const prepare = (count = 12, more = '') =>
  `{ type: prepare, ensure_objects: [{ base_uri: data/, count: ${count}, size: 4KiB }], ${more} }`
const entry = (op: string) => `{ op: ${op}, path: data/, ${op === 'put' ? 'size: 4KiB' : ''} }`
const tasks = (op: string, count = 4, more = '') =>
  `{ type: hybrid, expected_tasks: ${count}, workload: [${entry(op)}], ${more} }`
const epoch = (op: string) => `{ type: execute, epochs: 1, workload: [${entry(op)}] }`
const TIMED_DELETE = `{ type: execute, duration: 1s, workload: [${entry('delete')}] }`
const CLEANUP = '{ type: cleanup }'
const COMMAND = '{ type: custom, command: restore }'

/** Stage 1 is in line 3. */
function yamlOf(stages: readonly string[]): string {
  const named = stages.map((stage, at) => `  - ${stage.replace('{', `{ name: s${at + 1},`)}`)
  return ['target: file:///bench/', 'stages:', ...named].join('\n')
}

function validate(stages: readonly string[], agents = ['a', 'b']) {
  try {
    const { notices } = withAgents(parsePlan(yamlOf(stages)), agents)
    return { problems: [], notes: notices.filter(({ message }) => message.includes('in stage')) }
  } catch (error) {
    if (error instanceof PlanError) return { problems: error.problems, notes: [] }
    throw error
  }
}

it.each([
  ['a read after an epoch of deletes', [prepare(), epoch('delete'), tasks('get')], 3, 'remove all'],
  ['the same after timed deletes', [prepare(), TIMED_DELETE, epoch('delete'), tasks('get')], 4, 'remove all'],
  ['a read of puts that are all deleted', [tasks('put'), epoch('delete'), tasks('get')], 3, 'remove all'],
  ['a second run of deletes that take all', [prepare(), tasks('delete', 6, 'repeat: 2')], 2, 'remove all'],
  ['a read after the cleanup', [prepare(), COMMAND, CLEANUP, tasks('get')], 4, 'an earlier cleanup'],
  ['a read before the prepare', [tasks('get'), prepare()], 1, 'only a later stage'],
  ['a rmdir before the mkdir', [epoch('rmdir'), tasks('mkdir')], 1, 'Add a mkdir'],
  [
    'a large set over one with other shards',
    [prepare(200_000, 'key_prefix_shards: 2'), prepare(200_000, 'key_prefix_shards: 4')],
    2,
    'other shards',
  ],
  ['two sets with the same names', [prepare().replace('}]', '}, { base_uri: data/, count: 1 }]')], 1, 'same names'],
])('refuses %s, with its line', (_, stages, stage, words) => {
  expect(validate(stages).problems).toMatchObject([{ line: stage + 2, message: expect.stringContaining(words) }])
})

it.each([
  ['duration: 6s, io_rate: 1', entry('delete'), null],
  ['duration: 7s, io_rate: 1', entry('delete'), 'deletes 7 objects, but has at most 6'],
  ['duration: 6s, warmup_period: 2s, io_rate: 1', entry('delete'), 'deletes 8 objects'],
  ['duration: 8s, io_rate: 1', `${entry('delete')}, ${entry('get')}`, 'deletes 4 objects, but has at most 3'],
  ['duration: 60s, io_rate: 9', `${entry('delete')}, ${entry('put')}`, null],
  ['duration: 60s', entry('delete'), null],
])('says whether deletes with %s and %s run out of objects', (keys, entries, words) => {
  const { problems, notes } = validate([prepare(), `{ type: execute, ${keys}, workload: [${entries}] }`])

  expect(problems).toEqual([])
  expect(notes).toMatchObject(words === null ? [] : [{ message: expect.stringContaining(words) }])
})

it('counts the deletes of all agents', () => {
  const stages = [prepare(), tasks('delete'), tasks('get')]
  expect(validate(stages, ['a', 'b']).problems).toHaveLength(0)
  expect(validate(stages, ['a', 'b', 'c']).problems).toHaveLength(1)
})

it.each([
  ['timed deletes', [prepare(), TIMED_DELETE]],
  ['deletes of all puts but one', [tasks('put', 5), tasks('delete')]],
  ['a second prepare', [prepare(), CLEANUP, prepare()]],
  ['puts into an emptied folder', [prepare(), epoch('delete'), tasks('put')]],
  ['a command that may restore what was deleted', [prepare(), epoch('delete'), COMMAND]],
  ['a command that follows a cleanup', [prepare(), CLEANUP, COMMAND]],
])('accepts a read after %s', (_, stages) => {
  expect(validate([...stages, tasks('get')])).toEqual({ problems: [], notes: [] })
})

it.each([
  ['objects from before the run would do', [tasks('get'), tasks('put')]],
  ['the stage is optional', [tasks('get', 1, 'optional: true'), prepare()]],
])('only prints a note if %s', (_, stages) => {
  expect(validate(stages)).toMatchObject({ problems: [], notes: [{ message: expect.stringContaining(':3:') }] })
})

it.each([
  ['counted deletes take all puts', [tasks('put'), tasks('delete')]],
  ['a cleanup takes the parts of a checkpoint', ['{ type: checkpoint, size: 1MiB, path: data/ }', CLEANUP]],
])('says that a read needs objects from before the run if %s', (_, stages) => {
  expect(validate([...stages, tasks('get')]).notes).toMatchObject([{ message: expect.stringContaining(':5:') }])
})

it('refuses a plan for unknown agents only if no further agent could help', () => {
  const bySecond = tasks('put').replace('op: put', 'op: put, agents: [2]')
  const check =
    (...stages: string[]) =>
    () =>
      withAnyAgents(parsePlan(yamlOf([prepare(), epoch('delete'), ...stages, tasks('get')])))
  expect(check()).toThrow('remove all')
  expect(check(bySecond)).not.toThrow()
})

it('announces the objects of a second prepare as a bound, and their data once', () => {
  const describe = (...stages: string[]) => describePlan(parsePlan(yamlOf(stages)), 1, 2 ** 30)
  const refilled = describe(prepare(), tasks('delete'), prepare(), epoch('get'))

  expect(refilled.effects[0]).toContain('writes up to 24 objects')
  expect(refilled.notices.join()).toContain('data to read (48.0 KiB)')
  expect(describe(prepare(), CLEANUP, prepare()).effects[0]).toContain('writes 24 objects')
})

it.each([
  ['a plan that only reads', ['{ type: validation }', epoch('get'), epoch('get')], '', ['s2']],
  ['a prepare without a validation', [prepare(), epoch('get')], '', ['s1']],
  ['a plan whose validation writes markers', ['{ type: validation }', prepare(), epoch('get')], '', []],
  ['a plan that declares one storage', [epoch('get')], 'shared_filesystem: true', []],
  ['a plan that only puts', [tasks('put')], '', []],
])('says whether two targets count as two storages in %s', (_, stages, declared, named) => {
  const agents = 'agents: [{ id: a, target_override: "file:///a/" }, { id: b, target_override: "file:///b/" }]'
  const { notices } = withAgents(parsePlan(`${yamlOf(stages)}\ndistributed: { ${agents}, ${declared} }`), ['a', 'b'])

  const told = notices.filter(({ message }) => message.includes('a separate storage system'))
  expect(told.map(({ message }) => /stage "(s\d)/.exec(message)?.[1])).toEqual(named)
})

it.each([
  ['a folder that the prepare will make', 'd1_1', ['data/']],
  ['any other folder', 'typo', ['data/', 'data/typo/']],
])('has the validation look at what must exist for a read of %s', (_, folder, checked) => {
  const tree = 'directory_structure: { width: 2, depth: 1, files_per_dir: 2, dir_mask: d%d_%d }'
  const read = epoch('get').replace('data/', `"data/${folder}/*"`)
  const [validation] = parsePlan(yamlOf(['{ type: validation }', prepare(0, tree), read])).stages

  expect(validation?.workFor('a')).toMatchObject({ targets: checked.map((path) => ({ uri: `file:///bench/${path}` })) })
})
