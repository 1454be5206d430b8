/** The last screen names what a run couldn't remove, with a command that does, and never what the run didn't write. */

import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { freePort } from '../cli/launch/servers/real-servers.ts'
import { isRoot, onCleanup } from '../io/helpers.ts'
import { type Bucket, startBucket } from '../io/stores/bucket.ts'
import { Cluster } from './cluster.ts'

const PUTS = '{ name: put, type: hybrid, expected_tasks: 2, workload: [{ op: put, path: new/, size: 1 }] }'
const PREPARE = '{ type: prepare, ensure_objects: [{ base_uri: set/, count: 2, size: 1 }] }'

async function paceline(cluster: Cluster, ...words: readonly string[]): Promise<{ code: unknown; text: string }> {
  const program = cluster.command(words)
  const { code } = await program.ended
  return { code, text: program.stdout + program.stderr }
}

function run(cluster: Cluster, endpoint: string, stages: readonly string[], agents = 1): ReturnType<typeof paceline> {
  writeFileSync(`${cluster.folder}/plan.yaml`, `target: s3://bucket/\nstages: [${stages.join()}]\n`)
  return paceline(cluster, 'run', 'plan.yaml', '--agents', `${agents}`, '--endpoint', endpoint)
}

async function bucketThatKeepsLocks(): ReturnType<typeof startBucket> {
  const started = await startBucket()
  started.bucket.keepsContents = () => true
  started.bucket.keeps = (key) => key.includes('.paceline-in-use')
  return started
}

/** From the first delete of an object on, `change` applies to the bucket. */
function afterCleanup(bucket: Bucket, change: () => void): void {
  bucket.hold = (asked) => void (asked === 'batch' && change())
}

const commandAfter = (sentence: RegExp, text: string): string[] =>
  new RegExp(`${sentence.source}\\n +(.*)`).exec(text)?.[1]?.split(' ') ?? []

it('a lock that stays makes the run doubtful, and the command on the last screen removes it', async () => {
  await using cluster = await Cluster.create()
  const { bucket, endpoint } = await bucketThatKeepsLocks()

  const { code, text } = await run(cluster, endpoint, [PUTS, '{ type: cleanup }'], 2)
  expect([code, text]).toEqual([0, expect.stringMatching(/^DOUBTFUL/m)])
  expect(text).toContain(`The lock file s3://bucket/${[...bucket.objects.keys()].join()} stays`)
  const [, ...words] = commandAfter(/To remove it:/, text)
  const stored = await paceline(cluster, 'report', `${words[1]?.replace('/plan.yaml', '')}`, '--json')
  expect(stored.text).toContain('OBJECTS_LEFT')

  bucket.keeps = () => false
  await paceline(cluster, ...words)
  expect([...bucket.objects.keys()]).toEqual([])
})

it('a plan that keeps its objects gets a command that only removes the lock', async () => {
  await using cluster = await Cluster.create()
  const { endpoint } = await bucketThatKeepsLocks()

  const { text } = await run(cluster, endpoint, [PREPARE])
  const command = `aws s3 rm s3://bucket/set/.paceline-in-use --endpoint-url ${endpoint}`
  expect(commandAfter(/To remove it:/, text).join(' '), text).toBe(command)
})

it('the command waits for its locks while a slow bucket answers', async () => {
  await using cluster = await Cluster.create()
  const { bucket, endpoint } = await bucketThatKeepsLocks()
  afterCleanup(bucket, () => {
    bucket.hold = (asked) => (asked === 'list' ? undefined : sleep(2000))
  })

  // A get, a delete and a put of the lock take longer together than the command waits for a silent agent.
  expect((await run(cluster, endpoint, [PREPARE, '{ type: cleanup }'])).text).toContain('.paceline-in-use stays')
})

it.each([
  ['prepares', PREPARE, 1],
  ['prepares', PREPARE, 2],
  ['puts', PUTS, 1],
])('if the server of a plan that %s is down, nothing is said to stay (%#)', async (_, stage, agents) => {
  await using cluster = await Cluster.create()
  // It sets the credentials.
  await startBucket()

  const { text } = await run(cluster, `http://127.0.0.1:${await freePort()}`, [stage], agents)
  expect(text).toContain('ECONNREFUSED')
  expect(text).not.toMatch(/another run|data stays|left|--cleanup-run/)
})

const STEP = { SLURM_JOB_ID: '1', SLURM_STEP_ID: '0', SLURM_STEP_NODELIST: 'localhost' }
const TASK_OF_SRUN = { ...STEP, SLURM_NODEID: '0', SLURM_LOCALID: '0', SLURM_PROCID: '0' }

it.skipIf(!isRoot).each(['here', 'under srun'])(
  'the folder of a load %s that stays makes the run doubtful',
  async (where) => {
    await using cluster = await Cluster.create()
    const data = `${cluster.folder}/data`
    mkdirSync(data, { recursive: true })
    const mount = `cd ${data}/paceline-* && mkdir -p busy && mount -t tmpfs busy busy`
    const unmount = (): unknown => spawnSync('sh', ['-c', `umount ${data}/paceline-*/busy`])
    onCleanup(unmount)

    const line = ['load', data, 'get', '--size', '4k', '--count', '16', '--once', '--before-each', mount]
    const env = { ...TASK_OF_SRUN, XDG_CACHE_HOME: `${cluster.folder}/cache` }
    const load =
      where === 'here' ? cluster.command(line) : cluster.command([...line, '--port', `${await freePort()}`], { env })
    await load.ended.finally(unmount)
    const text = load.stdout + load.stderr
    const [own] = readdirSync(data)
    expect(text.replace(/\s+/g, ' ')).toContain(`Could not remove ${own}/ from file://${data}/`)
    expect(text).toMatch(/^DOUBTFUL/m)

    const [program = '', ...words] = commandAfter(/To remove it:/, text)
    execFileSync(program, words)
    expect(existsSync(`${data}/${own}`)).toBe(false)
  },
)
