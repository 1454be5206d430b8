/** What .ci/run runs. A suite's name says to which part it belongs, and whether to the gate: see test/suites.ts. */

import { readFileSync } from 'node:fs'
import { allSuites, type Mark } from '../test/suites.ts'

export interface Step {
  /** For bash, in the root of the repository. */
  readonly command: string
  /** The command ends with a call of Vitest, and takes more flags for it. */
  readonly hasSuites?: boolean
  /** It keeps about one core busy, and judges no rate or pause in real time. So a second such step may run beside it. */
  readonly usesOneCore?: boolean
  /** Repeats a failure, if `.ci/run FILE` wouldn't. */
  readonly again?: string
}

export interface Part {
  readonly name: string
  /** The same in each run: no step depends on a new seed, or ends after a time. */
  readonly gate: readonly Step[]
  readonly rest: readonly Step[]
  /** Patterns of the files after whose change the rest must run. */
  readonly guards: readonly string[]
  /** Not in `all`, because it only adds hours of histories. */
  readonly isExtra?: boolean
}

const ROOT = new URL('..', import.meta.url)
const WITHOUT_SOAK = "--tags-filter '!soak'"

/** What starts and ships the program. */
const SHIPPING = ['{bin,scripts}/**', 'package*.json']
const AGREEMENT = ['src/{barrier,mesh,agent}/**', 'src/cli/session/**']
const MEASURING = ['src/{work,io,criteria,results}/**', 'src/plan/kinds/**']

const suitesMarked = (...marks: readonly Mark[]): string[] => marks.map((mark) => `test/**/*.${mark}.*`)
const lab = (words: string): Step => ({ command: `node test/labs.ts ${words}` })
const onOneCore = (step: Step): Step => ({ ...step, usesOneCore: true })
export const suites = (flags: string): Step => ({ command: `npx vitest run ${flags}`, hasSuites: true })

/** The suites of these projects that are in the gate, and all others. */
function divided(...projects: readonly Mark[]): { gate: Step; rest: Step } {
  const flags = `${projects.map((name) => `--project ${name}`).join(' ')} ${WITHOUT_SOAK}`
  return { gate: suites(`--mode gate ${flags}`), rest: suites(`--mode rest ${flags}`) }
}

/** Without this list, Vitest would load every suite to read its tags. */
function suitesWithSoak(): string[] {
  return allSuites().filter((file) => /\bsoak\b/.test(readFileSync(new URL(file, ROOT), 'utf8')))
}

/** `seed`: the first of the new histories. */
export function partsWith(seed: number): Part[] {
  const long = divided('long', 'mocks', 'no-addons')
  const timed = divided('timed')
  const clusters = divided('alone', 'logins')
  const compute = divided('compute')
  // Otherwise two suites that start together would both build it.
  const executable = { command: 'node scripts/executable.js --if-changed' }

  return [
    {
      name: 'lint',
      gate: [{ command: 'npm run lint' }, { command: 'npm run types' }],
      rest: [],
      guards: [],
    },
    {
      name: 'test',
      gate: [{ command: 'npm test --', hasSuites: true }, suites(`--project medium ${WITHOUT_SOAK}`)],
      // Made-up runs are then summarized three times: see test/results/reworded.ts.
      rest: [
        {
          command: 'PACELINE_TEST_REWORD=all npm test -- --project medium',
          hasSuites: true,
          again: '.ci/run rest test',
        },
      ],
      guards: [...MEASURING, 'test/results/**'],
    },
    {
      name: 'long',
      gate: [long.gate],
      rest: [executable, long.rest],
      guards: [
        ...SHIPPING,
        '{src,docs,examples,bench}/**',
        '*.md',
        '.ci/**',
        'vitest.config.ts',
        'test/{e2e,hosts,bucket}/**',
        ...suitesMarked('long', 'mocks'),
      ],
    },
    {
      name: 'timed',
      gate: [timed.gate],
      rest: [timed.rest],
      guards: [...AGREEMENT, ...MEASURING, ...suitesMarked('timed')],
    },
    {
      name: 'clusters',
      gate: [executable, clusters.gate],
      rest: [executable, clusters.rest, lab('networks')],
      guards: [
        ...SHIPPING,
        ...AGREEMENT,
        ...MEASURING,
        'src/cli/{launch,commands}/**',
        'test/{hosts,clusters}/**',
        ...suitesMarked('alone'),
      ],
    },
    {
      name: 'chaos',
      gate: [lab('chaos --seed 2 --rounds 1')],
      rest: [
        lab('chaos --seed 1 --rounds 1'),
        lab('chaos --seed 3 --rounds 7'),
        lab('chaos --outages --seed 1 --rounds 5'),
        lab('chaos --groups --seed 1 --rounds 1'),
        lab(`chaos --seed ${seed} --rounds 2`),
        lab(`chaos --outages --seed ${seed} --rounds 1`),
        lab(`chaos --groups --seed ${seed} --rounds 1`),
      ],
      guards: [...AGREEMENT, 'test/chaos/**'],
    },
    {
      name: 'deno',
      gate: [onOneCore({ command: '.ci/deno node_modules/deno/deno' })],
      rest: [{ command: 'deno check --quiet src test' }],
      guards: ['{src,test}/**'],
    },
    {
      name: 'native',
      gate: [],
      rest: [{ command: `.ci/native ${WITHOUT_SOAK}`, hasSuites: true, again: '.ci/run native' }],
      guards: ['src/io/native/**', 'scripts/{native,toolchain}.js'],
    },
    {
      name: 'compute',
      gate: [
        // The longest come first, so that both cores finish together.
        ...[
          lab('sim --set gate --workers 1'),
          lab('verdicts --runs 100'),
          lab('sim-bugs --one-in 60 --workers 1'),
          lab('plans --pure --count 200'),
          lab('records --runs 200'),
          lab("model --only '1 restart' --only 'a quorum is one too small' --only 'votes before it is admitted'"),
        ].map(onOneCore),
        lab('plans --count 4'),
        compute.gate,
      ],
      rest: [
        compute.rest,
        lab('verdicts --from 101 --runs 500'),
        lab("verdicts --only 'a small share' --from 601 --runs 40"),
        lab('records --from 201 --runs 3300'),
        lab('verdict-bugs'),
        lab('plans --pure --from 201 --count 9800'),
        lab('plans --from 5 --count 270'),
        lab('sim --set night'),
        lab('sim-scale'),
        lab('model'),
        lab('sim-bugs'),
        lab(`sim --set gate --from ${seed}`),
        lab(`sim --set gate --from ${seed + 1000}`),
        lab(`verdicts --from ${seed} --runs 150`),
        lab(`plans --from ${seed} --count 100`),
        lab(`fuzz --seed ${seed} --minutes 0.25`),
      ],
      guards: [
        ...SHIPPING,
        'src/**',
        'test/{sim,promela,verdicts,generated-plans,fuzz,released}/**',
        ...suitesMarked('compute'),
      ],
    },
    {
      name: 'slow',
      gate: [],
      rest: [executable, suites(`--tags-filter soak ${suitesWithSoak().join(' ')}`)],
      guards: [...SHIPPING, ...MEASURING, 'test/released/**'],
    },
    {
      name: 'soak',
      isExtra: true,
      gate: [],
      rest: [
        lab('sim-bugs'),
        lab(`sim --from ${seed} --runs 30000 --telling`),
        lab(`sim --restarts --from ${seed} --runs 30000 --telling`),
        lab(`sim --editions --restarts --from ${seed} --runs 10000 --telling`),
        lab(`sim --groups --from ${seed} --runs 10000 --telling`),
        lab(`verdicts --from ${seed} --runs 10000`),
        lab(`chaos --seed ${seed} --rounds 30`),
        lab(`chaos --outages --seed ${seed} --rounds 14`),
      ],
      guards: [],
    },
  ]
}
