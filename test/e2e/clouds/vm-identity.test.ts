/** `--vm-identity` against mocks, which the clouds' own variables name. All programs run in a network with only loopback. */

import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { shellLines } from '../../docs/pages.ts'
import { BASES, SERVICES } from '../../io/stores/bucket.ts'
import { hasDeno, runtimeCommand } from '../cluster.ts'
import { FORMS, ROOT } from '../shipped/forms.ts'
import type { Outcome } from './closed-network.ts'
import { MockClouds, PROOF } from './mock-clouds.ts'

const SHORT = '--size 4k --count 4 --once'
const RUN = 'run plan.yaml --agents 1 --vm-identity'
const OF_MACHINES = ['azure', 'ec2', 'google']

/** Their plan.yaml puts into all three buckets. `end`: the keys that end its stage. */
async function cloudsWithPlan(end: object = { type: 'hybrid', expected_tasks: 60 }): Promise<MockClouds> {
  const clouds = await MockClouds.start()
  const workload = SERVICES.map((service) => ({ op: 'put', path: BASES[service], size: 1 }))

  clouds.write('plan.yaml', JSON.stringify({ concurrency: 2, stages: [{ ...end, workload }] }))
  return clouds
}

function expectSuccess({ code, printed }: Outcome): void {
  expect(code, printed).toBe(0)
  expect(printed).not.toMatch(/s failed|may be left|issued-/)
}

const GUIDE = shellLines('docs/guide/object-storage.md')

it.each(SERVICES)("the guide's line for %s works, and keeps its tokens out of the results", async (service) => {
  const clouds = await MockClouds.start()
  const line = GUIDE.find((one) => one.includes(`${service}://`) && one.includes('--vm-identity')) ?? ''

  expectSuccess(await clouds.paceline(`${line.replace(/.*paceline /, '').replace('/bench', '/bucket')} ${SHORT}`))
  expect(clouds.buckets[service].asked.put).toBeGreaterThanOrEqual(4)
  expect([...clouds.buckets[service].objects.keys()]).toEqual([])
  expect(spawnSync('grep', ['-r', 'issued-', `${clouds.network.home}/results`]).status).toBe(1)
})

it.each(SERVICES)('without the flag, %s asks no metadata service, and names the flag', async (service) => {
  const clouds = await MockClouds.start()
  const { code, printed } = await clouds.paceline(`load ${BASES[service]} put ${SHORT}`)

  expect(code).not.toBe(0)
  expect(printed).toMatch(/There are no \w+ credentials.*--vm-identity/)
  expect(clouds.asked).toEqual([])
})

describe('tokens are renewed during a load', () => {
  const limited = (clouds: MockClouds): string[] => [
    ...['read', 'write', 'net', 'sys', 'run', 'ffi'].map((name) => `--allow-${name}`),
    `--allow-env=HOME,TMPDIR,PATH,${Object.keys(clouds.variables)}`,
    '--ignore-env',
  ]
  const programs: Readonly<Record<string, (clouds: MockClouds) => string[] | Promise<string[]> | undefined>> = {
    'the sources': () => runtimeCommand({ script: `${ROOT}/src/cli/main.ts` }),
    'the bundle': ({ network }) => FORMS.bundle?.(network.home),
    'the executable': ({ network }) => FORMS.executable?.(network.home),
    'Deno with a list of variables': (clouds) => runtimeCommand({ runtime: 'deno', denoFlags: limited(clouds) }),
  }

  for (const [name, programFor] of Object.entries(programs)) {
    it.skipIf(name.includes('Deno') && !hasDeno)(`by ${name}`, { timeout: 600_000 }, async () => {
      const clouds = await cloudsWithPlan({ type: 'hybrid', expected_tasks: 240, io_rate: { iops: 30 } })
      clouds.lifeMs = 2000

      expectSuccess(await clouds.paceline(RUN, {}, await programFor(clouds)))
      for (const source of OF_MACHINES) {
        expect([...clouds.used].filter((token) => token.includes(source)).length, source).toBeGreaterThan(3)
      }
    })
  }

  it('if the storage refuses them before their time', async () => {
    const clouds = await cloudsWithPlan()
    const { s3 } = clouds.buckets
    s3.hold = (asked) => {
      if (asked === 'put' && s3.asked.put === 5) clouds.revoke()
      return undefined
    }

    const outcome = await clouds.paceline(RUN)
    expectSuccess(outcome)
    expect(outcome.printed).toContain('attempts were repeated')
  })
})

it('all stages of a plan work with the first answer of each cloud', async () => {
  const clouds = await MockClouds.start()
  clouds.failure = (path) => (clouds.asked.filter((url) => url.split('?')[0] === path).length > 1 ? 400 : null)
  const workload = SERVICES.map((service) => ({ op: 'put', path: BASES[service], size: 1 }))
  const puts = ['one', 'two'].map((name) => ({ name, type: 'hybrid', expected_tasks: 30, workload }))
  clouds.write('plan.yaml', JSON.stringify({ stages: [{ type: 'validation' }, ...puts, { type: 'cleanup' }] }))

  expectSuccess(await clouds.paceline(RUN))
  expect(clouds.sources).toEqual(OF_MACHINES)
})

it('reaches the agents of a Slurm task', async () => {
  const clouds = await cloudsWithPlan()
  const step = { SLURM_JOB_ID: '1', SLURM_STEP_ID: '0', SLURM_STEP_NODELIST: 'localhost', SLURM_STEP_NUM_TASKS: '2' }
  const task = { SLURM_NODEID: '0', SLURM_LOCALID: '0', SLURM_PROCID: '0' }

  expectSuccess(await clouds.paceline('run plan.yaml --vm-identity', { ...step, ...task }))
  expect(clouds.sources).toEqual(OF_MACHINES)
})

it('ignores keys and proxies, and outlasts services that fail at first', async () => {
  const clouds = await cloudsWithPlan()
  const attemptsAt = (path: string): number => clouds.asked.filter((url) => url.split('?')[0] === path).length
  clouds.failure = (path) => (attemptsAt(path) === 1 ? 429 : null)

  let proxied = 0
  const proxy = await clouds.network.serve((_, response) => response.writeHead(502).end(`${++proxied}`))
  const keys = { AWS_ACCESS_KEY_ID: 'other', AWS_SECRET_ACCESS_KEY: 'other', AZURE_STORAGE_KEY: 'AAAA' }

  expectSuccess(await clouds.paceline(RUN, { ...keys, HTTP_PROXY: proxy, AZURE_CLIENT_ID: 'second' }))
  expect(clouds.sources).toEqual(OF_MACHINES)
  expect(clouds.asked).toContainEqual(expect.stringContaining('client_id=second'))
  expect(proxied).toBe(0)
})

it("takes the identity of a pod instead of its machine's", async () => {
  const clouds = await cloudsWithPlan()
  const file = clouds.write('token', PROOF)
  const ofAws = { AWS_WEB_IDENTITY_TOKEN_FILE: file, AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/bench' }
  const ofAzure = { AZURE_FEDERATED_TOKEN_FILE: file, AZURE_TENANT_ID: 'tenant', AZURE_CLIENT_ID: 'client' }

  expectSuccess(await clouds.paceline(RUN, { ...ofAws, ...ofAzure }))
  expect(clouds.sources).toEqual(['aks', 'eks', 'google'])
})

it("takes the identity of a container instead of its machine's", async () => {
  const clouds = await cloudsWithPlan()
  const env = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${clouds.issuer}/container`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: clouds.write('token', PROOF),
    IDENTITY_ENDPOINT: `${clouds.issuer}/app`,
    IDENTITY_HEADER: PROOF,
  }

  expectSuccess(await clouds.paceline(RUN, env))
  expect(clouds.sources).toEqual(['app', 'ecs', 'google'])
})

it.each(SERVICES)('says what to do on a machine without an identity for %s', async (service) => {
  const clouds = await MockClouds.start()
  clouds.failure = () => 400
  const { code, printed } = await clouds.paceline(`load ${BASES[service]} put ${SHORT} --vm-identity`)

  expect(code).not.toBe(0)
  expect(printed).toMatch(/--vm-identity got no credentials from .*400.* Give the (instance|machine)/)
})

it.each([
  ['an instance', '<html>\n<body>Please log in</body>\n</html>\n'],
  ['an instance', '<html></html>'],
  ['a container', '<html></html>'],
])('%s says that the web page %j has no credentials', async (machine, page) => {
  const clouds = await MockClouds.start()
  clouds.page = page
  const env = machine === 'a container' ? { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${clouds.issuer}/container` } : {}
  const { code, printed } = await clouds.paceline(`load s3://bucket put ${SHORT} --vm-identity`, env)

  expect(code).not.toBe(0)
  expect(printed).toContain("isn't credentials, but maybe a web page")
  // A single request with all its retries would have asked for six sessions.
  expect(clouds.asked.filter((url) => url.endsWith('/api/token')).length).toBeLessThan(6)
})

it('obeys AWS_EC2_METADATA_DISABLED', async () => {
  const clouds = await MockClouds.start()
  const { printed } = await clouds.paceline(`load s3://bucket put ${SHORT} --vm-identity`, {
    AWS_EC2_METADATA_DISABLED: 'true',
  })

  expect(printed).toContain('AWS_EC2_METADATA_DISABLED forbids')
  expect(clouds.asked).toEqual([])
})

it('the printed lines that read and delete kept data have the flag', async () => {
  const clouds = await MockClouds.start()
  const { printed } = await clouds.paceline(`load s3://bucket put ${SHORT} --vm-identity --no-cleanup`)
  const offered = printed.match(/(?<=^ {2}paceline ).*/gm) ?? []
  expect(offered, printed).toHaveLength(2)

  for (const line of offered) expectSuccess(await clouds.paceline(line))
  expect([...clouds.buckets.s3.objects.keys()]).toEqual([])
})

it('an integrity stage and verify use the identity', async () => {
  const clouds = await MockClouds.start()
  clouds.write('plan.yaml', 'target: s3://bucket/x/\nstages: [{ type: integrity, objects: 20, duration: 1s }]')

  const run = await clouds.paceline(RUN)
  expectSuccess(run)

  const [folder] = /results\/local-[\w-]+/.exec(run.printed) ?? []
  expect((await clouds.paceline(`verify ${folder}`)).printed).toContain('--vm-identity')
  expectSuccess(await clouds.paceline(`verify ${folder} --vm-identity`))
})
