/** Every planted bug still has its place. This only reads files; the labs `sim-bugs`, `verdict-bugs` and `model` check that each is found. */

import { describe, expect, it } from 'vitest'
import { edit, plant } from './planted-bugs.ts'
import { checkPlace } from './promela/places.ts'
import { lies, longLies } from './promela/settings.ts'
import { CORE_BUGS, finderOf } from './sim/mutation.ts'
import { mutations as ofCore } from './sim/mutations.ts'
import { mutations as ofVerdicts, VERDICT_BUGS } from './verdicts/mutations.ts'

/** Fails with the messages of all bugs that have lost their place. */
function expectPlaces<Bug>(bugs: readonly Bug[], check: (bug: Bug) => unknown): void {
  const messages: string[] = []
  for (const bug of bugs) {
    try {
      check(bug)
    } catch (error) {
      messages.push((error as Error).message)
    }
  }
  expect(bugs).not.toEqual([])
  if (messages.length > 0) expect.fail(messages.join('\n\n'))
}

it('the bugs of the core have their places', () => expectPlaces(ofCore, (bug) => plant(bug, CORE_BUGS)))

it('the suites that find them exist', () => expectPlaces(ofCore, finderOf))

it('the bugs of the verdicts have their places', () => expectPlaces(ofVerdicts, (bug) => plant(bug, VERDICT_BUGS)))

it('the bugs of the models have their places', () => expectPlaces([...lies, ...longLies], checkPlace))

describe('a bug that has lost its place', () => {
  const name = "a bug's name"
  const list = { folder: '.', definedIn: 'test/planted-bugs.test.ts', lab: 'some-bugs' }

  it.each([
    ['gone.ts', 'any text', /^gone.ts doesn't exist. It had this text:\n {4}any text$/m],
    ['package.json', 'two\nlines', /^package.json doesn't have this text:\n {4}two\n {4}lines$/m],
    ['package.json', 'ependencies"', /^package.json has this text \d times, in lines \d+, \d+.*:\n {4}ependencies"$/m],
  ])('in %s says what is wrong with %j, and how to mend it', (file, find, trouble) => {
    const planting = () => plant({ name, edits: [edit(file, find, '')] }, list)

    expect(planting).toThrow(`The planted bug "${name}" has lost its place`)
    expect(planting).toThrow(trouble)
    expect(planting).toThrow(/defined in test\/planted-bugs.test.ts:\d+\./)
    expect(planting).toThrow("npm run lab -- some-bugs --only 'a bug'\\''s name'")
  })

  it('in a model names its define', () => {
    const [lie = expect.fail()] = lies
    expect(() => checkPlace({ ...lie, define: 'LIE_GONE' })).toThrow(/agreement.pml .*\n +LIE_GONE\n.*settings.ts:\d+/)
  })

  it('names the suite that was to find it', () => {
    const [bug = expect.fail()] = ofCore
    expect(() => finderOf({ ...bug, test: { file: 'gone.test.ts', name: 'any' } })).toThrow('test/sim/gone.test.ts')
  })
})
