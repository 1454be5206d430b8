/** A project for each kind of suite. `--mode gate` only has the suites of the gate, and `--mode rest` all others. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { allSuites, hasMark, isInGate, type Kind, kindOf } from './test/suites.ts'

const root = import.meta.dirname

/** `.ci/run --record` writes these. Vitest keeps times of its own, but a fresh clone lacks them. */
const seconds: Record<string, number> = JSON.parse(readFileSync(path.join(root, 'test/times.json'), 'utf8'))
const secondsOf = ({ moduleId }: TestSpecification): number => seconds[path.relative(root, moduleId)] ?? 0

/** With the slowest suites first, no worker idles at the end. */
class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((a, b) => secondsOf(b) - secondsOf(a))
  }
}

/** Projects of one group share their workers. The groups run one after another. */
const group = (groupOrder: number, maxWorkers: number) => ({ maxWorkers, sequence: { groupOrder } })

/**
 * The runtime itself loads all modules but the suites. Vitest would turn each use of an import into the call of a getter, which slows
 * hot code down. Suites that mock a module need just that, so their project lacks this setting.
 */
const loadedNatively = {
  server: { deps: { external: [/^(?!.*\/node_modules\/|.*\.test\.ts$|.*\/test\/setup\.ts$).*\.ts$/] } },
}

const sharing = {
  // Loading the sources takes longer than most of these suites run. test/setup.ts undoes what one of them has replaced.
  isolate: false,
  // See test/results/reworded.ts.
  env: { PACELINE_TEST_REWORD: process.env.PACELINE_TEST_REWORD ?? 'samples' },
}

function projectsOf(suites: readonly string[]): TestProjectInlineConfiguration[] {
  const ofKind = (kind: Kind) => ({ name: kind, include: suites.filter((file) => kindOf(file) === kind) })
  const natively = [
    { ...ofKind('short'), ...group(0, 3), ...sharing },
    { ...ofKind('medium'), ...group(0, 3), ...sharing },
    // For two cores: a third suite computes while another one waits, and more would starve each other.
    { ...ofKind('long'), ...group(1, 3) },
    { ...ofKind('timed'), ...group(2, 2) },
    { ...ofKind('compute'), ...group(3, 2), testTimeout: 1_200_000, hookTimeout: 1_200_000 },
    { ...ofKind('alone'), ...group(4, 1) },
    { ...ofKind('logins'), ...group(5, 2) },
    {
      name: 'no-addons',
      include: suites.filter((file) => hasMark(file, 'no-addons')),
      ...group(1, 3),
      execArgv: ['--no-addons'],
    },
  ]

  return [
    ...natively.map((test) => ({ extends: true as const, test: { ...test, ...loadedNatively } })),
    // Projects share one server of Vite unless they change its settings. That server would load the mocked modules natively too.
    { extends: true, plugins: [{ name: 'a server of its own' }], test: { ...ofKind('mocks'), ...group(1, 3) } },
  ]
}

function suitesOf(mode: string): string[] {
  if (mode === 'gate') return allSuites().filter(isInGate)
  if (mode === 'rest') return allSuites().filter((file) => !isInGate(file))
  return allSuites()
}

export default defineConfig(({ mode }) => ({
  test: {
    // These only end a test that hangs. Beside other suites, a slow machine needs several times as long as a fast one.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    tags: [
      { name: 'soak', description: 'Too slow for the gate, unlike the rest of its suite. `.ci/run slow` runs it.' },
    ],
    setupFiles: ['test/setup.ts'],
    fsModuleCache: true,
    env: {
      // Hundreds of processes and threads start from the sources. Without this, each would compile them again.
      NODE_COMPILE_CACHE: path.join(root, 'node_modules/.cache/paceline'),
      // Otherwise, after a change of the sources, each command would begin with a line about its slow start.
      PACELINE_FROM_SOURCES: '1',
    },
    sequence: { sequencer: SlowestFirst },
    projects: projectsOf(suitesOf(mode)),
  },
}))
