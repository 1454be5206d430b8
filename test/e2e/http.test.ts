/** A node's web pages during a real run: metrics, health, status, and who may read them. */

import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { connect } from 'node:net'
import path from 'node:path'
import { describe, expect, it, vi } from 'vitest'
import { families } from '../../src/agent/live/mod.ts'
import { Cluster, hasDeno, type Runtime } from './cluster.ts'
import { HELD, heldPlan, hold, letGo, untilWaiting } from './plans.ts'

const OPENMETRICS = 'application/openmetrics-text; version=1.0.0; charset=utf-8'
const hasPromtool = spawnSync('promtool', ['--version']).status === 0

async function urlOf(cluster: Cluster, name: string): Promise<string> {
  await cluster.until(`${name} listens`, () => cluster.of('node.listening', name).length > 0)
  return String(cluster.of('node.listening', name)[0]?.http)
}

async function metricsOf(url: string, accept = OPENMETRICS, query = ''): Promise<string> {
  const response = await fetch(`${url}/metrics${query}`, { headers: { accept } })
  expect(response.status).toBe(200)
  return await response.text()
}

/** The value of a sample with its labels; undefined if there is none. */
function sampleOf(text: string, sample: string): number | undefined {
  const line = text.split('\n').find((one) => one.startsWith(`${sample} `))
  return line === undefined ? undefined : Number(line.slice(sample.length + 1))
}

function passesPromtool(text: string): void {
  if (!hasPromtool) {
    process.stderr.write('promtool is missing: metrics are not checked by it\n')
    return
  }
  const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' })
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '', stderr: '' })
}

const runtimes: Runtime[] = hasDeno ? ['node', 'deno'] : ['node']

describe.each(runtimes)('%s: metrics', (runtime) => {
  it('of a single node can contain all agents, and the results of finished stages', async () => {
    await using cluster = await Cluster.of(['a'], { runtime, args: ['--http', '127.0.0.1:0'] })
    cluster.start('b', { runtime: 'node' })
    await cluster.met(['a', 'b'])
    const url = await urlOf(cluster, 'a')
    const idle = await metricsOf(url)
    expect(idle.endsWith('\n# EOF\n')).toBe(true)
    expect(sampleOf(idle, 'paceline_peers{role="agent",connected="true"}')).toBe(2)
    expect(sampleOf(idle, 'paceline_plan_running')).toBe(0)

    await hold(cluster, 'b')
    const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '2'])
    await untilWaiting(cluster, ['a'], HELD)
    const held = await metricsOf(url)
    expect(sampleOf(held, 'paceline_plan_running')).toBe(1)
    expect(sampleOf(held, 'paceline_plan_sequence')).toBe(HELD)
    expect(sampleOf(held, 'paceline_barriers_total{outcome="released"}')).toBe(HELD)
    await letGo(cluster, 'b')
    expect((await submit.ended).code).toBe(0)
    await cluster.until('a has finished', () => cluster.of('run.finished', 'a').length > 0)

    const text = await metricsOf(url, OPENMETRICS, '?agents=all')
    const { stages } = await cluster.summary('a')
    for (const { sequence, name, agents } of stages as Stage[]) {
      for (const { name: agent, ops } of agents) {
        for (const { op, count, bytes, p99Us } of ops) {
          const labels = `plan="1",sequence="${sequence}",stage="${name}",agent="${agent}",op="${op}"`
          expect(sampleOf(text, `paceline_stage_latency_seconds_count{${labels}}`), labels).toBe(count)
          expect(sampleOf(text, `paceline_stage_bytes{${labels}}`), labels).toBe(bytes)
          const p99 = sampleOf(text, `paceline_stage_latency_seconds{${labels},quantile="0.99"}`)
          expect(p99, labels).toBeCloseTo(p99Us / 1e6, 9)
        }
      }
    }
    const all = (agent: string) =>
      (stages as Stage[]).flatMap(({ agents }) => agents.filter(({ name }) => name === agent).flatMap(({ ops }) => ops))
    for (const agent of ['a', 'b']) {
      const ops = all(agent).reduce((sum, { count }) => sum + count, 0)
      expect(sampleOf(text, `paceline_operations_total{agent="${agent}"}`)).toBe(ops)
    }
    expect(sampleOf(text, 'paceline_plans_finished_total{status="completed"}')).toBe(1)
    expect(sampleOf(text, 'paceline_barrier_wait_seconds_count')).toBe(5)
    expect(sampleOf(text, 'process_cpu_seconds_total')).toBeGreaterThan(0)
    for (const { name, type } of Object.values(families)) expect(text).toContain(`# TYPE ${name} ${type}\n`)
    for (const accept of ['*/*', 'text/plain']) {
      const plain = await metricsOf(url, accept)
      expect(plain).toContain('# TYPE paceline_operations_total counter\n')
      passesPromtool(plain)
      passesPromtool(await metricsOf(url, accept, '?stages=all'))
    }
  })
})

/** Adds up the samples of a metric over several nodes, as sum() in Prometheus does, by a label if one is given. */
function sumOf(texts: readonly string[], metric: string, by = ''): Record<string, number> {
  const sums: Record<string, number> = {}
  for (const line of texts.flatMap((text) => text.split('\n'))) {
    if (!line.startsWith(`${metric}{`) && !line.startsWith(`${metric} `)) continue
    const label = new RegExp(`[{,]${by}="([^"]*)"`).exec(line)?.[1] ?? ''
    sums[label] = (sums[label] ?? 0) + Number(line.slice(line.lastIndexOf(' ') + 1))
  }
  return sums
}

it('/events has the results so far', async () => {
  await using cluster = await Cluster.of(['a'], { args: ['--http', '127.0.0.1:0'] })
  const url = await urlOf(cluster, 'a')
  const stages = [
    '{ name: curve, order: 1, type: execute, steps: { concurrency: [1, 2] } }',
    // On a busy machine, a lane may not get a CPU within 20 ms.
    '{ name: twice, order: 2, type: execute, duration: 1s, io_rate: 200, repeat: 2, expect: { ops_above: 1 } }',
  ]
  const plan = `target: null://x/\nduration: 20ms\nworkload: [{ op: put, size: 1 }]\ndistributed: { stages: [${stages}] }`
  await (await cluster.submit(plan)).ended
  await cluster.until('a has finished', () => cluster.of('run.finished').length > 0)
  let text = ''
  for await (const chunk of (await fetch(`${url}/events`)).body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    if (text.includes('event: now')) break
  }
  const report = JSON.parse(/^event: report\ndata: (.*)$/m.exec(text)?.[1] ?? '')
  expect(report).toMatchObject({
    status: 'completed',
    stages: ['curve-1', 'curve-2', 'twice-run-1', 'twice-run-2'].map((name) => ({ name, type: 'execute' })),
  })
  expect(report.stages.at(-1).ops).toMatchObject([{ op: 'put', errors: 0 }])
})

it('a long plan has its last five stages in the metrics, and all on request', async () => {
  await using cluster = await Cluster.of(['a'], { args: ['--http', '127.0.0.1:0'] })
  const url = await urlOf(cluster, 'a')
  await (await cluster.submit('target: null://x/\nduration: 10ms\nrepeat: 6\nworkload: [{ op: put, size: 1 }]\n')).ended
  await cluster.until('a has finished', () => cluster.of('run.finished').length > 0)
  const stagesIn = async (query: string) =>
    Object.keys(sumOf([await metricsOf(url, OPENMETRICS, query)], 'paceline_stage_duration_seconds', 'sequence')).join(
      '',
    )
  expect([await stagesIn(''), await stagesIn('?stages=all')]).toEqual(['34567', '1234567'])
})

it('sums over all nodes are right, and so are agent states after a death and after the end', async () => {
  const names = ['a', 'b', 'c']
  await using cluster = await Cluster.of(names, { args: ['--http', '127.0.0.1:0'] })
  const urls = await Promise.all(names.map((name) => urlOf(cluster, name)))
  const scrape = async (...of: readonly (string | undefined)[]) =>
    await Promise.all(of.map((url) => metricsOf(url ?? '', OPENMETRICS, '?stages=all')))
  const plan = heldPlan(cluster, { policy: 'majority' })
  expect((await (await cluster.submit(plan, ['--agents', '3'])).ended).code).toBe(0)
  await cluster.until('all have finished', () => cluster.of('run.finished').length === 3)
  const all = await scrape(...urls)
  const { stages } = await cluster.summary()
  const figures = (stages as Stage[]).flatMap(({ ops }) => ops)
  const total = figures.reduce((sum, { count }) => sum + count, 0)
  expect(sumOf(all, 'paceline_operations_total')).toEqual({ '': total })
  expect(sumOf(all, 'paceline_stage_latency_seconds_count')).toEqual({ '': total })
  expect(sumOf(all, 'paceline_latency_seconds_count')).toEqual({ '': latenciesIn(stages as Stage[]) })
  expect(sumOf(all, 'paceline_bytes_total')).toEqual({ '': figures.reduce((sum, { bytes }) => sum + bytes, 0) })
  expect(sumOf(all, 'paceline_agent_state', 'state')).toEqual({ finished: 3 })

  const killed = cluster.leader()
  const left = names.filter((name) => name !== killed)
  const leftUrls = left.map((name) => urls[names.indexOf(name)])
  const [last = ''] = left
  await hold(cluster, killed, last)
  const submit = await cluster.submit(plan, ['--agents', '3'])
  await cluster.until('the others wait', () =>
    cluster.of('barrier.waiting').some(({ plan, sequence }) => plan === 2 && sequence === HELD),
  )
  await cluster.kill(killed)
  const states = async () => sumOf(await scrape(...leftUrls), 'paceline_agent_state', 'state')
  await vi.waitFor(async () => expect(await states()).toEqual({ working: 1, ready: 1, dead: 1 }), 20_000)
  await letGo(cluster, last)
  expect((await submit.ended).code).toBe(0)
  await cluster.until('both have finished', () => cluster.of('run.finished').length === 5)
  expect(await states()).toEqual({ finished: 2, dead: 1 })
})

interface Stage {
  readonly sequence: number
  readonly name: string
  readonly ops: readonly { readonly count: number; readonly bytes: number; readonly unanswered?: number }[]
  readonly agents: readonly {
    readonly name: string
    readonly ops: readonly {
      readonly op: string
      readonly count: number
      readonly bytes: number
      readonly p99Us: number
    }[]
  }[]
}

/** On a busy machine, a stage with a rate ends with operations that are due but unsent. Their waits are latencies too. */
function latenciesIn(stages: readonly Stage[]): number {
  return stages.flatMap(({ ops }) => ops).reduce((sum, { count, unanswered = 0 }) => sum + count + unanswered, 0)
}

interface Reply {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
}

/** Sends requests that browsers and fetch refuse to send. */
async function rawRequest(
  url: string,
  options: { method?: string; headers?: Record<string, string>; body?: string },
): Promise<Reply> {
  const { promise, resolve, reject } = Promise.withResolvers<Reply>()
  const { body, ...rest } = options
  const asked = request(url, rest, (response) => {
    response.resume()
    resolve({ status: response.statusCode ?? 0, headers: response.headers })
  })
  asked.on('error', reject)
  asked.end(body)
  return await promise
}

describe.each(runtimes)('%s: access', (runtime) => {
  it('on loopback is read-only and requires the name of this host', async () => {
    await using cluster = await Cluster.of(['a'], { runtime, args: ['--http', '127.0.0.1:0'] })
    const url = await urlOf(cluster, 'a')
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
    const health = await fetch(`${url}/healthz`)
    expect([health.status, await health.json()]).toEqual([200, { status: 'ok', run: cluster.runId, peer: 'a' }])
    expect(health.headers.get('x-content-type-options')).toBe('nosniff')
    expect(health.headers.get('content-security-policy')).toContain("default-src 'none'")
    const status = await (await fetch(`${url}/status`)).json()
    expect(status).toMatchObject({ core: { self: { name: 'a' } }, plan: null })
    const text = await fetch(`${url}/metrics`)
    expect(text.headers.get('content-type')).toMatch(/^text\/plain; version=0\.0\.4/)

    for (const method of ['POST', 'PUT', 'DELETE', 'PATCH', 'OPTIONS']) {
      const { status: refused, headers } = await rawRequest(`${url}/metrics`, { method })
      expect([method, refused, headers.allow]).toEqual([method, 405, 'GET, HEAD'])
    }
    expect((await rawRequest(`${url}/metrics`, { method: 'HEAD' })).status).toBe(200)
    expect((await rawRequest(`${url}/metrics`, { headers: { host: 'evil.example' } })).status).toBe(403)
    expect((await rawRequest(`${url}/metrics`, { headers: { 'content-length': '1' }, body: 'x' })).status).toBe(413)
    expect((await rawRequest(`${url}/${'x'.repeat(4000)}`, {})).status).toBe(414)
    expect((await rawRequest(`${url}/`, { headers: { x: 'x'.repeat(20_000) } })).status).toBe(431)
    expect((await rawRequest(`${url}/../../etc/passwd`, {})).status).toBe(404)
  })

  it('is possible while 200 silent connections are open', async () => {
    await using cluster = await Cluster.of(['a'], { runtime, args: ['--http', '127.0.0.1:0'] })
    const url = new URL(await urlOf(cluster, 'a'))
    const events = await fetch(`${url}events`)
    const silent = Array.from({ length: 200 }, () => connect(Number(url.port), url.hostname).on('error', () => {}))
    await Promise.all(silent.map((socket) => once(socket, 'connect')))
    for (let request = 0; request < 5; request += 1) expect((await fetch(`${url}healthz`)).status).toBe(200)
    // An open page isn't idle, so it isn't replaced by them.
    const reader = events.body?.getReader()
    for (let chunk = 0; chunk < 2; chunk += 1) expect((await reader?.read())?.done).toBe(false)
    await reader?.cancel()
    for (const socket of silent) socket.destroy()
  })

  it('on other addresses requires the printed token', async () => {
    await using cluster = await Cluster.of(['a'], { runtime, args: ['--http', '0.0.0.0:0'] })
    const url = (await urlOf(cluster, 'a')).replace('0.0.0.0', '127.0.0.1')
    const token = /\?token=(\S+)/.exec(cluster.peers.get('a')?.stderr ?? '')?.[1] ?? ''
    expect(token).toMatch(/^[\w-]{32}$/)
    for (const page of ['/', '/healthz', '/metrics', '/status', '/nowhere']) {
      expect([page, (await rawRequest(url + page, {})).status]).toEqual([page, 401])
    }
    expect((await rawRequest(`${url}/metrics`, { headers: { authorization: 'Bearer wrong' } })).status).toBe(401)
    const headers = { authorization: `Bearer ${token}` }
    expect((await rawRequest(`${url}/metrics`, { headers })).status).toBe(200)
    const signedIn = await rawRequest(`${url}/status?token=${token}`, {})
    expect([signedIn.status, signedIn.headers.location]).toEqual([303, '/status'])
    const [cookie = ''] = String(signedIn.headers['set-cookie']).split(';')
    expect((await rawRequest(`${url}/status`, { headers: { cookie } })).status).toBe(200)
  })
})

it('`run` prints the address of the live page', async () => {
  await using cluster = await Cluster.create()
  const plan = path.join(cluster.folder, 'plan.yaml')
  await writeFile(plan, heldPlan(cluster, { policy: 'majority' }))
  await hold(cluster, 'agent-1', 'agent-2')
  const flags = [
    '--agents',
    '2',
    '--allow',
    cluster.target,
    '--allow-exec',
    '--http',
    '0.0.0.0:0',
    '--run-id',
    cluster.runId,
  ]
  const run = cluster.command(['run', plan, ...flags])
  const { promise: told, resolve } = Promise.withResolvers<URL>()
  run.process.stderr?.on('data', () => {
    const address = /^live view: (\S+)$/m.exec(run.stderr)?.[1]
    if (address !== undefined) resolve(new URL(address.replace('0.0.0.0', '127.0.0.1')))
  })
  const { origin, searchParams } = await told
  const headers = { authorization: `Bearer ${searchParams.get('token')}` }
  const health = await fetch(`${origin}/healthz`, { headers })
  expect(await health.json()).toEqual({ status: 'ok', run: cluster.runId, peer: 'agent-1' })
  await letGo(cluster, 'agent-1', 'agent-2')
  expect((await run.ended).code).toBe(0)
})

it('`run` keeps the work of all agents for the last scrape, and says if traces were not sent', async () => {
  await using cluster = await Cluster.create()
  const plan = path.join(cluster.folder, 'plan.yaml')
  await writeFile(
    plan,
    "target: null:///x/\nduration: 1s\nio_rate: 200\nworkload: [{ op: put, path: 'a/', size: 4KiB }]\n",
  )
  const flags = ['--agents', '2', '--allow', 'null://', '--http', '127.0.0.1:0', '--linger', '600s', '--json']
  // Nothing listens on port 1.
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:1' }
  const run = cluster.command(['run', plan, ...flags], { env })
  await run.says('The live view stays open')
  const url = /^live view: (\S+)$/m.exec(run.stderr)?.[1] ?? ''
  const { summary } = JSON.parse(run.stdout)
  const done = (summary.stages as Stage[]).flatMap(({ ops }) => ops).reduce((sum, { count }) => sum + count, 0)
  expect(done).toBeGreaterThan(0)
  const text = await metricsOf(url)
  expect(sumOf([text], 'paceline_operations_total')).toEqual({ '': done })
  expect(sumOf([text], 'paceline_latency_seconds_count', 'op')).toEqual({ put: latenciesIn(summary.stages) })
  expect(await (await fetch(`${url}/status`)).json()).toMatchObject({ plan: { status: 'completed' } })
  expect(await metricsOf(url, OPENMETRICS, '?agents=own')).not.toContain('agent="agent-2"')
  run.kill('SIGINT')
  expect((await run.ended).code).toBe(0)
  expect(run.stderr).toMatch(/^Traces are not exported: .+$/m)
})

it('`submit` serves its plan, and so does `submit --attach` after the end', async () => {
  await using cluster = await Cluster.of(['a', 'b'])
  const http = ['--http', '127.0.0.1:0', '--linger', '600s']
  await hold(cluster, 'b')
  const submit = await cluster.submit(heldPlan(cluster, { policy: 'majority' }), ['--agents', '2', ...http])
  await untilWaiting(cluster, ['a'], HELD)
  const urlIn = ({ stderr }: { stderr: string }) => /^live view: (\S+)$/m.exec(stderr)?.[1] ?? ''
  const states = async () => sumOf([await metricsOf(urlIn(submit))], 'paceline_agent_state', 'state')
  await vi.waitFor(async () => expect(await states()).toEqual({ ready: 1, working: 1 }), 20_000)
  expect(await (await fetch(`${urlIn(submit)}/status`)).json()).toMatchObject({ plan: { status: 'running' } })
  await letGo(cluster, 'b')
  await submit.says('The live view stays open')

  const attached = cluster.command(['submit', '--attach', '--run-id', cluster.runId, '--no-mdns', ...http])
  await attached.says('The live view stays open')
  const figures = ((await cluster.summary('a')).stages as Stage[]).flatMap(({ ops }) => ops)
  for (const command of [submit, attached]) {
    const text = await metricsOf(urlIn(command), 'text/plain')
    passesPromtool(text)
    expect(sumOf([text], 'paceline_operations_total')).toEqual({
      '': figures.reduce((sum, { count }) => sum + count, 0),
    })
    expect(sumOf([text], 'paceline_agent_state', 'state')).toEqual({ finished: 2 })
    expect(sampleOf(text, 'paceline_plans_finished_total{status="completed"}')).toBe(1)
    expect(await (await fetch(`${urlIn(command)}/status`)).json()).toMatchObject({ plan: { status: 'completed' } })
    command.kill('SIGINT')
    expect((await command.ended).code).toBe(0)
  }
})

it('a token can come from a file, and is refused if it is weak', async () => {
  await using cluster = await Cluster.create()
  const file = path.join(cluster.folder, 'token')
  await writeFile(file, 'short\n')
  const args = ['--http', '0.0.0.0:0', '--http-token-file', file]
  const weak = cluster.command(['node', '--run-id', cluster.runId, '--no-mdns', ...args])
  expect((await weak.ended).code).toBe(2)
  expect(weak.stderr).toContain('16 to 512 characters')
  await writeFile(file, 'long-enough-for-anybody\n')
  cluster.start('a', { args })
  const url = (await urlOf(cluster, 'a')).replace('0.0.0.0', '127.0.0.1')
  expect((await rawRequest(`${url}/healthz`, {})).status).toBe(401)
  const headers = { authorization: 'Bearer long-enough-for-anybody' }
  expect((await rawRequest(`${url}/healthz`, { headers })).status).toBe(200)
  expect(cluster.peers.get('a')?.stderr).not.toContain('token')

  const taken = cluster.command(['node', '--run-id', `${cluster.runId}-b`, '--no-mdns', '--http', new URL(url).host])
  expect((await taken.ended).code).toBe(2)
  expect(taken.stderr).toContain('choose another address with --http')
})
