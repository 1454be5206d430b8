/** Tells the runner what Vitest does. Each event is a line in a file at once, so a crash or a hang loses none. */

import console from 'node:console'
import { appendFileSync } from 'node:fs'
import process from 'node:process'
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node'
import { ALLOWED_SKIPS } from './skips.ts'

export interface Suite {
  readonly file: string
  readonly project: string
}

export type TestEvent =
  | { readonly type: 'began' | 'passed'; readonly suite: Suite }
  | { readonly type: 'ended'; readonly suite: Suite; readonly ms: number }
  /** The suite is null for an error outside of all tests. */
  | { readonly type: 'failed' | 'skipped'; readonly suite: Suite | null; readonly name: string; readonly why: string }

type Errors = readonly { readonly message?: string }[]

const suiteOf = (module: TestModule): Suite => ({ file: module.relativeModuleId, project: module.project.name })

function tell(event: TestEvent): void {
  appendFileSync(process.env.PACELINE_TEST_EVENTS ?? '', `${JSON.stringify(event)}\n`)
}

function fail(suite: Suite | null, name: string, errors: Errors): void {
  const why = errors.map(({ message }) => message).join('\n')
  // Vitest prints its errors only after the last suite.
  console.log(`FAILED ${suite?.file ?? 'Vitest'} > ${name}\n${why.slice(0, 2000)}`)
  tell({ type: 'failed', suite, name, why })
}

// biome-ignore lint/style/noDefaultExport: Vitest loads a reporter by its default export.
export default class EventReporter implements Reporter {
  #config: Vitest['config'] | undefined

  onInit(vitest: Vitest): void {
    this.#config = vitest.config
  }

  onTestModuleQueued(module: TestModule): void {
    tell({ type: 'began', suite: suiteOf(module) })
  }

  onTestCaseResult(test: TestCase): void {
    const result = test.result()
    if (result.state === 'passed') tell({ type: 'passed', suite: suiteOf(test.module) })
    if (result.state === 'failed') fail(suiteOf(test.module), test.fullName, result.errors)
  }

  onTestModuleEnd(module: TestModule): void {
    const suite = suiteOf(module)
    const broken = [module, ...module.children.allSuites()].filter((group) => group.errors().length > 0)
    for (const group of broken) fail(suite, group.type === 'suite' ? group.fullName : 'the whole suite', group.errors())

    // A failed `beforeAll` skips its tests. That is one failure, not one for each test.
    const unreached = new Set(broken.flatMap((group) => [...group.children.allTests()]))
    for (const test of module.children.allTests('skipped')) {
      if (!unreached.has(test) && !this.#isFilteredOut(test)) this.#judgeSkip(suite, test.fullName)
    }

    // For example, a group with one test for each file of a missing folder.
    for (const group of module.children.allSuites()) {
      if (group.children.size === 0 && !broken.includes(group)) this.#judgeSkip(suite, group.fullName)
    }

    const { collectDuration, duration } = module.diagnostic()
    tell({ type: 'ended', suite, ms: collectDuration + duration })
  }

  onTestRunEnd(_modules: readonly TestModule[], errors: Errors): void {
    for (const error of errors) fail(null, 'an unhandled error', [error])
  }

  /** Vitest also calls a test skipped if the command line didn't choose it. */
  #isFilteredOut(test: TestCase): boolean {
    if (this.#config?.testNamePattern?.test(test.fullName) === false) return true

    const excluding = test.tags.includes('soak') ? '!soak' : 'soak'
    return this.#config?.tagsFilter?.includes(excluding) === true
  }

  #judgeSkip(suite: Suite, name: string): void {
    const allowed = ALLOWED_SKIPS.find(({ file, test }) => file === suite.file && name.includes(test))
    if (allowed === undefined && process.env.CI === 'true') {
      fail(suite, name, [{ message: 'It was skipped. Install what it needs, or give the reason in .ci/skips.ts.' }])
      return
    }

    tell({ type: 'skipped', suite, name, why: allowed?.reason ?? 'With CI=true, this is a failure.' })
  }
}
