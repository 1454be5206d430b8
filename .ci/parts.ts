/** What .ci/run runs. vitest.config.ts says which suites a project has, and how many of them run at a time. */

import { globSync, readFileSync } from 'node:fs'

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
  /** Not in `all`, because it only adds hours of histories. */
  readonly isExtra?: boolean
}

/** Long suites of the gate: one of each kind, those that have found faults, and those that guard verdicts or data in a few seconds. */
export const GATE_SUITES = {
  compute: [
    'released/results/summaries.long',
    'results/folder/formats.long',
    'fuzz/decoders.long',
    'verdicts/seeds.long',
    'sim/seeds.long',
    'sim/editions.long',
    'sim/silence.long',
    'results/folder/less-evidence.long',
    'report/compare/known-truth.long',
    'lines/studies.long',
  ],
  clusters: ['hosts/readme', 'hosts/untidy-site', 'hosts/bad-networks', 'hosts/two-users', 'hosts/lost-majority'],
  timed: [
    'e2e/failover',
    'lines/exact.long',
    'fio-judge/requests.long',
    'io/kinds/execute/error-limits.long',
    'io/kinds/execute/last-look.long',
    'io/stores/http/silence.long',
  ],
  long: [
    // Released interfaces, and the installed package.
    'e2e/package',
    'results/folder/old-texts.long',
    // No sync of ours is in a measurement, and mounted buckets work.
    'e2e/held-syncs',
    'e2e/mounted-bucket',
    // The committed binaries come from their sources.
    'ci/binaries.long',
    // Sanitizers, a browser and MinIO.
    'io/native/native-lanes.long',
    'io/native/schedule.long',
    'e2e/report-page',
    'io/stores/real-stores.long',
    // Hosts with public addresses find each other.
    'hosts/meeting',
    // Lost agents, Ctrl-C and failing storage.
    'e2e/kill',
    'e2e/partial-results',
    'e2e/failed-operations',
    'io/engine/running/late-start.long',
    'results/folder/editions/sample-log.long',
    // Long listings, and the judges of generated plans.
    'io/engine/plan/kept-listings.long',
    'generated-plans/nodes/planted-faults.long',
    'generated-plans/pure/planted-faults.long',
    // The requests of each operation, and that all lanes work.
    'io/lanes/same-job.long',
    'io/lanes/large-hosts.long',
    // Other people's data stays.
    'io/system/containment.long',
    'plan/kinds/losses.long',
    'e2e/load-data',
    // Lost puts, secrets in results, and a full disk.
    'e2e/lost-puts',
    'e2e/private-texts',
    'e2e/free-space',
    // Signals from the first instruction to the last screen.
    'e2e/stops/example',
    // Short ones that mock a module. `npm test` lacks them, because Vitest has to transform the sources for them.
    'agent/channel-end',
    'cli/launch/quickstart',
    'cli/launch/remote/no-program',
    'cli/starter',
    'io/engine/running/editor',
    'io/kinds/fio/without-statx',
    'io/stores/stale-folders',
    'io/stores/free-space',
    'mesh/discovery/addresses',
    'mesh/links/forgetting',
    'mesh/transport/echo',
    'mesh/transport/listen',
    'criteria/new-metric',
    // The gate itself.
    'ci/parts.long',
  ],
}

const ROOT = new URL('..', import.meta.url)
const WITHOUT_SOAK = "--tags-filter '!soak'"

const script = (words: string): Step => ({ command: `npm run ${words}` })
const onOneCore = (step: Step): Step => ({ ...step, usesOneCore: true })
export const suites = (flags: string): Step => ({ command: `npm run test:all -- ${flags}`, hasSuites: true })

/** The gate gets the named suites of these projects, and the rest gets all others. So a new suite is in the rest by itself. */
function divided(projects: string, names: readonly string[]): { gate: Step; rest: Step } {
  const files = names.map((name) => `test/${name}.test.ts`).join(' ')
  const all = suites(`${projects} ${WITHOUT_SOAK}`)
  return {
    gate: { ...all, command: `${all.command} ${files}` },
    rest: { ...all, command: `PACELINE_TEST_EXCLUDE='${files}' ${all.command}` },
  }
}

/** Without this list, Vitest would load every suite to read its tags. */
function suitesWithSoak(): string[] {
  const files = globSync('test/**/*.test.ts', { cwd: ROOT }).sort()
  return files.filter((file) => /\bsoak\b/.test(readFileSync(new URL(file, ROOT), 'utf8')))
}

/** `seed`: the first of the new histories. */
export function partsWith(seed: number): Part[] {
  const compute = divided('--project compute', GATE_SUITES.compute)
  const clusters = divided('--project alone --project launchers', GATE_SUITES.clusters)
  const timed = divided('--project timed', GATE_SUITES.timed)
  const long = divided("--project long --project 'with mocks' --project 'without addons'", GATE_SUITES.long)
  // Otherwise two suites that start together would both build it.
  const executable = script('build:executable -- --if-changed')
  // The longest come first, so that both cores finish together.
  const computing = [
    'plans -- --pure --count 500',
    'verdicts -- --runs 150',
    'sim:mutations -- --one-in 20 --workers 1',
    'verdicts:records -- --runs 500',
    'sim -- --runs 600 --workers 1',
    'sim -- --restarts --runs 300 --workers 1',
    'sim -- --editions --restarts --runs 200 --workers 1',
    'sim -- --editions --runs 200 --workers 1',
    'sim -- --editions --silences --runs 200 --workers 1',
    "verdicts:mutations -- --only 'a failed request for a success'",
    'sim -- --ends --editions --runs 200 --workers 1',
    'sim -- --groups --runs 200 --workers 1',
    'sim -- --large --editions --restarts --runs 100 --workers 1',
  ]

  return [
    {
      name: 'lint',
      gate: [script('lint'), script('types:node')],
      rest: [],
    },
    {
      name: 'test',
      gate: [{ command: `npm test -- ${WITHOUT_SOAK}`, hasSuites: true }],
      // Made-up runs are then summarized three times: see test/results/reworded.ts.
      rest: [{ command: 'PACELINE_TEST_REWORD=all npm test --', hasSuites: true, again: '.ci/run rest test' }],
    },
    {
      name: 'long',
      gate: [long.gate],
      rest: [executable, long.rest],
    },
    {
      name: 'timed',
      gate: [timed.gate],
      rest: [timed.rest],
    },
    {
      name: 'clusters',
      gate: [executable, clusters.gate],
      rest: [executable, clusters.rest, script('hosts:networks')],
    },
    {
      name: 'chaos',
      gate: [script('chaos -- --seed 2 --rounds 2'), script('chaos -- --outages --seed 5 --rounds 1')],
      rest: [
        script('chaos -- --seed 1 --rounds 1'),
        script('chaos -- --seed 4 --rounds 6'),
        script('chaos -- --outages --seed 1 --rounds 4'),
        script('chaos -- --groups --seed 1 --rounds 1'),
        script(`chaos -- --seed ${seed} --rounds 2`),
        script(`chaos -- --outages --seed ${seed} --rounds 1`),
        script(`chaos -- --groups --seed ${seed} --rounds 1`),
      ],
    },
    {
      name: 'deno',
      gate: [{ command: '.ci/deno node_modules/deno/deno' }, script('types:deno')].map(onOneCore),
      rest: [],
    },
    {
      name: 'native',
      gate: [onOneCore({ command: `.ci/native ${WITHOUT_SOAK}`, hasSuites: true, again: '.ci/run native' })],
      rest: [],
    },
    {
      name: 'compute',
      gate: [
        ...computing.map((words) => onOneCore(script(words))),
        script("model -- --only '1 restart' --only 'a quorum is one too small' --only 'votes before it is admitted'"),
        script('plans -- --count 12'),
        compute.gate,
      ],
      rest: [
        compute.rest,
        script('verdicts -- --from 151 --runs 450'),
        script("verdicts -- --only 'a small share' --from 601 --runs 40"),
        script('verdicts:records -- --from 501'),
        script('verdicts:mutations'),
        script('plans -- --pure --from 501 --count 9500'),
        script('plans -- --from 13 --count 262'),
        script('sim:ci'),
        script('sim:scale'),
        script('model'),
        script('sim:mutations'),
        script(`sim -- --from ${seed} --runs 600`),
        script(`sim -- --groups --from ${seed} --runs 200`),
        script(`sim -- --restarts --from ${seed} --runs 300`),
        script(`sim -- --editions --restarts --from ${seed} --runs 300`),
        script(`sim -- --editions --silences --from ${seed} --runs 300`),
        script(`verdicts -- --from ${seed} --runs 150`),
        script(`plans -- --from ${seed} --count 100`),
        script(`fuzz -- --seed ${seed} --minutes 0.25`),
      ],
    },
    {
      name: 'slow',
      gate: [],
      rest: [executable, suites(`--tags-filter soak ${suitesWithSoak().join(' ')}`)],
    },
    {
      name: 'soak',
      isExtra: true,
      gate: [],
      rest: [
        script('sim:mutations'),
        script(`sim -- --from ${seed} --runs 30000 --telling`),
        script(`sim -- --restarts --from ${seed} --runs 30000 --telling`),
        script(`sim -- --editions --restarts --from ${seed} --runs 10000 --telling`),
        script(`sim -- --groups --from ${seed} --runs 10000 --telling`),
        script(`verdicts -- --from ${seed} --runs 10000`),
        script(`chaos -- --seed ${seed} --rounds 30`),
        script(`chaos -- --outages --seed ${seed} --rounds 14`),
      ],
    },
  ]
}
