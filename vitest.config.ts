import { globSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defaultExclude, defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** Suites with many processes, hosts, browsers or servers, and those that take more than a few seconds; see test/README.md. */
const long = ['test/{e2e,hosts,clusters}/**/*.test.ts', 'test/**/*.long.test.ts']
/** Of these, what shows quickly that all parts work together. */
const smoke = ['test/e2e/policies.test.ts']
/** Linux shares the CPUs equally among login sessions, so the many sessions of these would starve all suites but each other. */
const launchers = [
  'test/hosts/{ssh,ssh-aborts,ssh-follow,ssh-outages,ssh-restarts,ssh-resume,ssh-table,readme,untidy-site,site-traits,site-networks,two-users}.test.ts',
  'test/hosts/{beside,dead-host-cleanup,install-guide,load,lost-majority,many-hosts,old-node,servers,ssh-addresses,watching}.test.ts',
  'test/clusters/{kubernetes,slurm}.test.ts',
]
/** These judge rates or races on hosts of their own or in a crowd of peers, so nothing runs beside them. */
const alone = [
  'test/hosts/{bad-networks,diagnose,findings}.test.ts',
  'test/e2e/{editions,servers-and-sysstat}.test.ts',
  'test/clusters/{nfs,smb,storage}.test.ts',
  'test/fio-judge/{drives,lines}.long.test.ts',
]
/** These only compute or build, so one runs on each core, with long time limits. */
const compute = [
  'test/{barrier,fuzz,sim,verdicts}/**/*.long.test.ts',
  'test/io/kinds/{consistency,integrity}/{faults,histories}.long.test.ts',
  'test/{agent,report,results}/**/{bottlenecks,clusters,formats,events,less-evidence,many-rows,step-watch,noise,known-truth,rate-change}.long.test.ts',
  'test/lines/studies.long.test.ts',
  'test/released/results/summaries.long.test.ts',
  'test/e2e/{installs,documented-scripts,site}.test.ts',
]
/** These judge rates, pauses or the moment of a start in real time, so no build, browser or crowd of peers runs beside them. */
const timed = [
  'test/e2e/{arming,failover,in-step,load-curves,lost-work,operator,prometheus,rolling,servers,stalled-agent,stalls,steady,windows}.test.ts',
  'test/lines/*.long.test.ts',
  'test/explanations/sweeps.long.test.ts',
  'test/fio-judge/requests.long.test.ts',
  'test/hosts/{last-barrier,load-curve,netns}.test.ts',
  'test/io/**/{editions,error-limits,gaps,last-look,measuring,outages,partial-outages,s3-faults,slow-files,slow-mount,true-figures}.long.test.ts',
  'test/io/**/{byte-rates,counted-warmup,silence,silent-mount}.long.test.ts',
]

/** These start first, so that no worker idles at the end. Vitest only knows the sizes of the files in a fresh clone. */
const slowest = [
  ...['clusters/slurm', 'clusters/kubernetes', 'hosts/ssh', 'hosts/ssh-restarts', 'hosts/load', 'hosts/clocks'],
  ...['e2e/policies', 'e2e/operator', 'e2e/rolling', 'e2e/failover', 'e2e/other-tools'],
  ...['e2e/readme', 'e2e/package', 'e2e/release', 'e2e/profile', 'e2e/recipes', 'e2e/examples', 'e2e/new-kind'],
  ...['e2e/load', 'e2e/load-data', 'ci/binaries.long', 'io/native/native-lanes.long', 'e2e/kill'],
  'e2e/server-figures',
  ...['released/results/summaries.long', 'results/folder/formats.long'],
  ...['explanations/peaks.long', 'explanations/fixed-rates.long', 'explanations/client.long'],
  ...['e2e/before-each', 'explanations/jobs.long'],
  ...['e2e/check', 'e2e/devices', 'e2e/installs', 'mesh/spreading.long', 'mesh/messages/subscribers.long'],
]

class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files)
    const first = slowest.flatMap((name) => sorted.filter(({ moduleId }) => moduleId.endsWith(`/test/${name}.test.ts`)))
    return [...new Set([...first, ...sorted])]
  }
}

/** Projects of one group share their workers. The groups run one after another. */
const group = (groupOrder: number, maxWorkers: number) => ({ maxWorkers, sequence: { groupOrder } })

const root = new URL('.', import.meta.url)
const suitesWith = (pattern: RegExp): string[] =>
  globSync('test/**/*.test.ts', { cwd: root }).filter((file) => pattern.test(readFileSync(new URL(file, root), 'utf8')))

/** Suites that replace nothing global share their processes: loading the sources would take longer than most of them run. */
const SHARING_FOLDERS =
  'agent,barrier,chaos,cli,criteria,docs,generated-plans,io,lines,plan,released,report,results,shared,sim,verdicts,work'
const replacing = suitesWith(/\bvi\.(?!fn|wait)|process\.(env\.\w+ =[^=]|chdir)/)
const sharing = globSync(`test/{${SHARING_FOLDERS}}/**/*.test.ts`, { cwd: root }).filter(
  (file) => !replacing.includes(file),
)

const mocking = suitesWith(/\bvi\.(mock|doMock)\(/)

/**
 * The runtime itself loads all modules but the suites. Vitest would turn each use of an import into the call of a getter, which slows
 * hot code down. Suites that mock a module need just that, so their project lacks this setting.
 */
const loadedNatively = {
  server: { deps: { external: [/^(?!.*\/node_modules\/|.*\.test\.ts$|.*\/test\/setup\.ts$).*\.ts$/] } },
}

/** For the short suites: see test/results/reworded.ts. */
const rewordingLess = { env: { PACELINE_TEST_REWORD: process.env.PACELINE_TEST_REWORD ?? 'samples' } }

export default defineConfig({
  test: {
    // For two cores: a third suite computes while another one waits, and more would starve each other.
    maxWorkers: 3,
    // These only end a test that hangs. Beside other suites, a slow machine needs several times as long as a fast one.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    tags: [
      { name: 'soak', description: 'Too slow for the gate, unlike the rest of its suite. `.ci/run slow` runs it.' },
    ],
    // For .ci/parts.ts: Vitest's flag --exclude doesn't reach projects.
    exclude: [...defaultExclude, ...(process.env.PACELINE_TEST_EXCLUDE?.split(' ') ?? [])],
    setupFiles: ['test/setup.ts'],
    fsModuleCache: true,
    // Hundreds of processes and threads start from the sources. Without this, each would compile them again.
    env: { NODE_COMPILE_CACHE: fileURLToPath(new URL('node_modules/.cache/paceline', root)) },
    sequence: { sequencer: SlowestFirst },
    projects: [
      { extends: true, test: { name: 'smoke', include: smoke, ...loadedNatively } },
      {
        extends: true,
        test: { name: 'shared', include: sharing, exclude: long, isolate: false, ...loadedNatively, ...rewordingLess },
      },
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['test/**/*.test.ts'],
          exclude: [...long, ...sharing, ...mocking],
          ...loadedNatively,
          ...rewordingLess,
        },
      },
      {
        extends: true,
        test: {
          name: 'long',
          include: long,
          exclude: [...smoke, ...alone, ...launchers, ...compute, ...timed, ...mocking],
          ...group(1, 3),
          ...loadedNatively,
        },
      },
      {
        extends: true,
        // Projects share one server of Vite unless they change its settings. That server would load the mocked modules natively too.
        plugins: [{ name: 'a server of its own' }],
        test: { name: 'with mocks', include: mocking, ...group(1, 3) },
      },
      { extends: true, test: { name: 'timed', include: timed, exclude: compute, ...group(2, 2), ...loadedNatively } },
      {
        extends: true,
        test: {
          name: 'compute',
          include: compute,
          testTimeout: 1_200_000,
          hookTimeout: 1_200_000,
          ...group(3, 2),
          ...loadedNatively,
        },
      },
      { extends: true, test: { name: 'alone', include: alone, ...group(4, 1) } },
      { extends: true, test: { name: 'launchers', include: launchers, ...group(5, 2) } },
      {
        extends: true,
        // Without the C module, files are reached by Node's own functions.
        test: {
          name: 'without addons',
          include: ['test/io/**/{containment,counted-warmup,engine,file-faults,last-look,silent-mount}.long.test.ts'],
          execArgv: ['--no-addons'],
          ...loadedNatively,
          ...group(1, 3),
        },
      },
    ],
  },
})
