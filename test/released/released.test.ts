/** Everything that worked with the released version still works. */

import { describe, expect, it } from 'vitest'
import { logEventSchema, logLineFields } from '../../src/agent/events.ts'
import { COMMANDS, type FlagSpec } from '../../src/cli/arguments/command-table.ts'
import { planSchema } from '../../src/plan/mod.ts'
import { EXIT_INTERRUPTED, EXIT_OF_STATUS, EXIT_TERMINATED } from '../../src/shared/exit-codes.ts'
import { commands, events, exitCodes, flagVariables, lineFields, planKeys } from './interface.ts'

it('exit codes are unchanged', () => {
  const today = { ...EXIT_OF_STATUS, interrupted: EXIT_INTERRUPTED, terminated: EXIT_TERMINATED }
  expect(today).toMatchObject(exitCodes)
})

it('every released top-level key of a plan is still known', () => {
  expect(Object.keys(planSchema.shape)).toEqual(expect.arrayContaining(planKeys))
})

describe('log events', () => {
  it('every line has the released fields', () => {
    expect(Object.keys(logLineFields)).toEqual(expect.arrayContaining(lineFields))
  })

  const today = new Map(logEventSchema.options.map(({ shape }) => [String(shape.event.value), shape]))

  it.each(Object.entries(events))('%s has its released fields', (name, fields) => {
    const shape = Object.entries(today.get(name) ?? {})
    const always = shape.filter(([, field]) => !field.safeParse(undefined).success).map(([field]) => field)
    const known = [...always, ...shape.map(([field]) => `${field}?`)]
    expect(known).toEqual(expect.arrayContaining(['event', ...fields]))
  })
})

describe('command line', () => {
  /** A flag that could be repeated must stay repeatable. Others may become repeatable. */
  function formsOf({ name, value, repeatable }: FlagSpec): string[] {
    if (value === null) return [`--${name}`]
    return repeatable === true ? [`--${name} VALUE`, `--${name} VALUE...`] : [`--${name} VALUE`]
  }

  it.each(Object.entries(commands))('paceline %s takes its released flags and operand', (name, released) => {
    const command = COMMANDS.find((one) => one.name === name)
    if (command === undefined) throw new Error(`There is no command ${name}`)
    expect(command.flags.flatMap(formsOf)).toEqual(expect.arrayContaining([...released.flags]))
    const required = command.flags.filter((flag) => flag.required === true).map((flag) => `--${flag.name}`)
    expect(released.required).toEqual(expect.arrayContaining(required))
    const operands = { none: [null, false], optional: [false], required: [true, false] }[released.operand]
    expect(operands).toContain(command.operand?.required ?? null)
  })

  it('environment variables still replace flags', () => {
    const today = COMMANDS.flatMap(({ flags }) => flags.map(({ env, name }) => [env, `--${name}`]))
    expect(today).toEqual(expect.arrayContaining(Object.entries(flagVariables)))
  })
})
