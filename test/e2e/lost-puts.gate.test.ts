/** What was put must be there: faulty storage gets DATA LOST, and storage that only looks faulty doesn't. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { describe, expect, it } from 'vitest'
import { endOf } from '../../src/report/causes/plan-end.ts'
import {
  FAULTS,
  type Fault,
  isData,
  loadOnBucket,
  loadOnFolder,
  type Outcome,
  runOnBucket,
  type Storage,
} from './faulty-puts.ts'

const EXIT_DATA_LOST = 8
const CODES: Readonly<Record<Fault, string>> = { drop: 'PUTS_LOST', shorten: 'PUTS_DAMAGED', zero: 'PUTS_DAMAGED' }
const MIX = 'get:45,stat:30,put:15,delete:10 --count 60 --duration 2s --io-rate 100 --concurrency 2'

const CLEANUP = { type: 'cleanup' }
const COMMAND = { name: 'restart', type: 'custom', command: 'true' }
const MANY_SHARDS = { prepare: { key_prefix_shards: 300 } }
const CHECKPOINT = { name: 'save', type: 'checkpoint', size: 32_768, ranks: 4 }
const preparing = (keys: object = {}) => ({
  type: 'prepare',
  ensure_objects: [{ base_uri: 'old/', count: 40, size: 8192 }],
  ...keys,
})
const working = (name: string, entry: object, keys: object = { type: 'hybrid', expected_tasks: 40 }) => ({
  name,
  type: 'execute',
  workload: [entry],
  ...keys,
})
const PUTS = working('puts', { op: 'put', path: 'new/', size: 8192 })
/** The second agent has nothing to do while the first deletes the puts of both. */
const WITH_IDLE_AGENT = [PUTS, working('deletes', { op: 'delete', path: 'new/', agents: [1] }, { epochs: 1 }), CLEANUP]

function refuse(response: ServerResponse, status: number, code: string): true {
  response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)
  return true
}

const isRead = (request: IncomingMessage): boolean => isData(request) && ['GET', 'HEAD'].includes(request.method ?? '')

/** Announces a lifecycle rule, as S3 does. */
function expiringIn(seconds: number): NonNullable<Storage['intercept']> {
  const date = new Date(Date.now() + seconds * 1000).toUTCString()
  return (request, response) =>
    void (isData(request) && response.setHeader('X-Amz-Expiration', `expiry-date="${date}", rule-id="1"`))
}

function expectLoss({ code, summary, codes, left }: Outcome, cause: string): void {
  expect({ code, verdict: summary.verdict, codes, left }).toEqual({
    code: EXIT_DATA_LOST,
    verdict: 'data_lost',
    codes: [cause],
    left: [],
  })
}

it('a bucket that drops one put in ten has lost data, and the cleanup goes on', async () => {
  const outcome = await loadOnBucket('put --once --count 200', { fault: 'drop', every: 10 })
  expectLoss(outcome, 'PUTS_LOST')
  expect(outcome.summary.checks.find(({ name }) => name === 'no_loss')?.text).toMatch(
    /At least 20 objects are gone .*: s3:\/\/bucket\/.*obj_/,
  )
})

describe('faulty storage', { tags: ['soak'] }, () => {
  const cases = FAULTS.flatMap((fault) =>
    [1, 10].flatMap((every) => ['put', 'put get'].map((phases) => ({ fault, every, phases }))),
  )
  // Only the sample sees contents, so it must have all objects to be sure of a rare fault.
  const countOf = (fault: Fault, every: number): number => (fault === 'zero' && every > 1 ? 16 : 60)

  it.each(cases)('$phases on a bucket that does $fault to 1 put in $every', async ({ fault, every, phases }) => {
    expectLoss(await loadOnBucket(`${phases} --once --count ${countOf(fault, every)}`, { fault, every }), CODES[fault])
  })

  it.each(cases)('$phases in a folder that does $fault to 1 put in $every', async ({ fault, every, phases }) => {
    const line = `${phases} --once --count ${countOf(fault, every)} --io-rate 20`
    expectLoss(await loadOnFolder(line, { fault, every }), CODES[fault])
  })

  it.each([
    'put --once --count 300 --agents 3',
    'put get delete --once --count 300 --agents 2',
    'put:3,get:1 --duration 2s --io-rate 150 --concurrency 2',
    'put --once --count 300 --set versions=2',
  ])('%s notices rare drops', async (line) => {
    const dropped = /_(3|7)$/
    const outcome = await loadOnBucket(line, {
      intercept(request, response) {
        if (request.method !== 'PUT' || !dropped.test(request.url ?? '')) return false
        request.resume().on('end', () => response.writeHead(200, { etag: '"0"' }).end())
        return true
      },
    })
    expectLoss(outcome, 'PUTS_LOST')
  })

  it.each([
    { phases: 'put delete', fault: 'zero', every: 1 },
    { phases: 'put get delete', fault: 'zero', every: 1 },
    // Only the listing is sure to show this one.
    { phases: 'put delete', fault: 'shorten', every: 299 },
  ] as const)('the deletes of $phases hide no $fault of 1 put in $every', async ({ phases, fault, every }) => {
    expectLoss(await loadOnBucket(`${phases} --once --count 300`, { fault, every }), 'PUTS_DAMAGED')
  })

  it.each(['get', 'stat --agents 3', 'get:9,delete:1 --agents 2 --io-rate 40'])(
    '%s notices prepared objects of zeros',
    async (line) => {
      const flags = '--count 60 --duration 1s'
      expectLoss(await loadOnBucket(`${line} ${flags}`, { fault: 'zero' }), 'PUTS_DAMAGED')
      expectLoss(await loadOnFolder(`${line} ${flags}`, { fault: 'zero' }), 'PUTS_DAMAGED')
    },
  )

  it('a cleanup misses prepared objects that no workload has read', async () => {
    expectLoss(await runOnBucket([preparing(), CLEANUP], { fault: 'drop' }), 'PUTS_LOST')
  })

  it('an agent that is idle in a stage of deletes checks its puts', async () => {
    const { summary } = await runOnBucket(WITH_IDLE_AGENT, { fault: 'zero' })
    const check = summary.checks.find(({ stage, name }) => stage === 'deletes' && name === 'no_corruption')
    expect([check?.result, check?.agents]).toEqual(['broken', ['agent-1', 'agent-2']])
  })

  it('the deletes in a folder hide no short file', async () => {
    const outcome = await loadOnFolder('put delete --once --count 30 --io-rate 20', { fault: 'shorten', every: 10 })
    expectLoss(outcome, 'PUTS_DAMAGED')
  })

  it.each([
    { fault: 'drop', every: 10 },
    { fault: 'drop', every: 1 },
    { fault: 'shorten', every: 1 },
  ] as const)('the deletes of a mix hide no $fault of 1 put in $every', async ({ fault, every }) => {
    const { code, codes } = await loadOnBucket(MIX, { fault, every })
    expect([code, codes]).toEqual([EXIT_DATA_LOST, expect.arrayContaining([CODES[fault]])])
  })

  it('gets that fail in a mix with deletes leave the check of the cleanup on', async () => {
    const outcome = await loadOnBucket(`${MIX} --set error_handling.max_error_share=1`, {
      intercept(request, response) {
        if (request.method === 'GET' && /prepared-[^?]*$/.test(request.url ?? ''))
          return refuse(response, 400, 'InvalidRequest')
        if (request.method !== 'PUT' || !/obj_/.test(request.url ?? '')) return false
        request.resume().on('end', () => response.writeHead(200, { etag: '"0"' }).end())
        return true
      },
    })
    expectLoss(outcome, 'PUTS_LOST')
  })

  it('nobody is told to prepare objects that the storage has lost', async () => {
    const { summary } = await loadOnBucket('get --once --count 20', { fault: 'drop' })
    expect(summary.verdict).toBe('data_lost')
    expect(endOf(summary)?.step).toBe('')
    expect(endOf({ ...summary, checks: [] })?.step).toMatch(/^Prepare the objects/)
  })

  it.each(['put get', 'get', 'put get --agents 2 --set shift=1'])(
    '%s notices gets that return half',
    async (phases) => {
      const outcome = await loadOnBucket(`${phases} --once --count 20`, {
        intercept(request, response, { objects }) {
          const body = objects.get(request.url?.replace('/bucket/', '') ?? '')
          if (request.method !== 'GET' || !isData(request) || body === undefined) return false
          response.end(body.subarray(0, body.length / 2))
          return true
        },
      })
      expectLoss(outcome, 'PUTS_DAMAGED')
      expect(outcome.said).toContain('The test data was removed.')
    },
  )
})

describe('no false loss', { tags: ['soak'] }, () => {
  const verdictOf = ({ summary }: Outcome): string[] =>
    summary.checks.filter(({ name }) => /no_loss|no_corruption/.test(name)).map(({ verdict }) => verdict)

  it('the check adds the same requests, however many objects there are', async () => {
    const outcomes = await Promise.all([30, 900].map((count) => loadOnBucket(`put --once --count ${count}`)))
    for (const { codes, requests } of outcomes) {
      expect(codes).toEqual(['PUTS_FOUND'])
      expect(requests.filter((one) => /^(GET|HEAD) [^?]*obj_/.test(one))).toHaveLength(16)
    }
  })

  it('it also reads the same number of prepared objects', async () => {
    const outcomes = await Promise.all([30, 900].map((count) => loadOnBucket(`stat --once --count ${count}`)))
    for (const { codes, requests } of outcomes) {
      expect(codes).toEqual(['PUTS_FOUND'])
      expect(requests.filter((one) => /^GET [^?]*prepared-/.test(one))).toHaveLength(16)
    }
  })

  it.each([
    'put get delete --once --count 60',
    'put delete --once --count 60 --agents 2',
    'put:3,get:2,delete:2 --duration 1s --io-rate 200',
    'put --once --count 40 --set versions=3',
    'get --once --count 60 --agents 3',
    'get:9,delete:1 --count 60 --duration 1s --io-rate 40 --agents 2',
  ])('%s on healthy storage', async (line) => {
    const outcomes = [await loadOnBucket(line), ...(line.includes('versions') ? [] : [await loadOnFolder(line)])]
    for (const { code, codes } of outcomes) expect([code, codes.filter((one) => one !== 'PUTS_FOUND')]).toEqual([0, []])
  })

  it.each([`${MIX} --agents 2`, 'put:3,delete:2 --count 4 --duration 1s --io-rate 100 --concurrency 2'])(
    '%s says that it has deleted puts unchecked',
    async (line) => {
      for (const { code, codes, summary } of [await loadOnBucket(line), await loadOnFolder(line)]) {
        expect([code, codes]).toEqual([0, ['PUTS_UNCHECKED']])
        expect(summary.checks.find(({ name }) => name === 'no_loss')?.text).toMatch(/^Some puts were not checked/)
      }
    },
  )

  it('the sample of an idle agent leaves nothing unchecked', async () => {
    const { code, codes, left } = await runOnBucket(WITH_IDLE_AGENT)
    expect({ code, codes, left }).toEqual({ code: 0, codes: [], left: [] })
  })

  it('the puts of an agent that a step leaves out are unchecked', async () => {
    const deletes = working('deletes', { op: 'delete', path: 'new/' }, { epochs: 1, steps: { agents: [1] } })
    const { code, codes } = await runOnBucket([PUTS, deletes, CLEANUP])
    expect([code, codes]).toEqual([0, ['PUTS_UNCHECKED']])
  })

  it.each([40, 10])('%i prepared objects of an earlier run may have any contents', async (length) => {
    const keys = Array.from({ length }, (_, at) => `old/prepared-${String(at).padStart(8, '0')}.dat`)
    const before = Object.fromEntries(keys.map((key) => [key, Buffer.alloc(8192)]))
    const { code, codes, left } = await runOnBucket([preparing(), CLEANUP], { before })
    expect({ code, codes, left }).toEqual({ code: 0, codes: [], left: [] })
  })

  it('files that got writes of blocks are only checked for their size', async () => {
    const { code, codes } = await loadOnFolder('randwrite randread --block-size 4k --duration 1s --io-rate 50', {
      fault: 'zero',
    })
    expect([code, codes]).toEqual([0, ['PUTS_FOUND']])
  })

  it('check_puts: false asks for nothing', async () => {
    const { code, codes, requests } = await loadOnBucket('put --once --count 20 --set check_puts=false', {
      fault: 'drop',
    })
    expect({ code, codes }).toEqual({ code: 0, codes: [] })
    expect(requests.filter((one) => /^(GET|HEAD) [^?]*obj_/.test(one))).toEqual([])
  })

  it('objects that appear two seconds late are not lost', async () => {
    const putAt = new Map<string | undefined, number>()
    const { codes } = await loadOnBucket('put --once --count 20', {
      intercept(request, response) {
        if (request.method === 'PUT') putAt.set(request.url, performance.now())
        const isHidden =
          request.method !== 'PUT' && isData(request) && performance.now() < (putAt.get(request.url) ?? 0) + 2000
        return isHidden && refuse(response, 404, 'NoSuchKey')
      },
    })
    expect(codes).toEqual(['PUTS_FOUND'])
  })

  it('a get that is short once is only an error', async () => {
    let isFirst = true
    const { summary } = await loadOnBucket('put get --once --count 20', {
      intercept(request, response) {
        if (request.method !== 'GET' || !isData(request) || !isFirst) return false
        isFirst = false
        response.end('short')
        return true
      },
    })
    expect(summary.verdict).not.toBe('data_lost')
    expect(summary.stages.flatMap(({ failures }) => failures)).toMatchObject([{ op: 'get', failed: 1 }])
  })

  it('failed puts are not expected', async () => {
    const { codes } = await loadOnBucket(
      'put --once --count 100 --concurrency 2 --set error_handling.max_error_share=0.5',
      {
        intercept: (request, response) =>
          request.method === 'PUT' &&
          /[05]$/.test(request.url ?? '') &&
          isData(request) &&
          refuse(response, 400, 'InvalidRequest'),
      },
    )
    expect(codes).toEqual(['PUTS_FOUND'])
  })

  it.each([
    ['an archive class', 'InvalidObjectState'],
    ['credentials that only write', 'AccessDenied'],
  ])('%s leaves the check open, and the verdict as it is', async (_, code) => {
    const outcome = await loadOnBucket('put --once --count 20', {
      intercept: (request, response) => request.method === 'GET' && isData(request) && refuse(response, 403, code),
    })
    expect([outcome.code, outcome.codes, verdictOf(outcome)]).toEqual([0, ['PUTS_UNCHECKED'], ['passed', 'passed']])
  })

  it("deletes of objects that can't be read leave the check open", async () => {
    const outcome = await loadOnBucket('put delete --once --count 20', {
      intercept: (request, response) =>
        request.method === 'GET' && isData(request) && refuse(response, 403, 'AccessDenied'),
    })
    expect([outcome.code, outcome.codes]).toEqual([0, ['PUTS_UNCHECKED']])
  })

  it('a delete that has failed may have removed its object', async () => {
    const { codes } = await loadOnBucket(
      'put:3,delete:1 --duration 1s --io-rate 100 --set error_handling.max_error_share=1',
      {
        intercept(request, response, { objects }) {
          if (request.method !== 'DELETE' || !isData(request)) return false
          objects.delete(request.url?.replace('/bucket/', '') ?? '')
          return refuse(response, 400, 'InvalidRequest')
        },
      },
    )
    expect(codes).toEqual(['PUTS_FOUND'])
  })

  it('objects may be gone after their announced date', async () => {
    const outcome = await loadOnBucket('put get --once --count 20', {
      fault: 'drop',
      every: 2,
      intercept: expiringIn(0),
    })
    expect([outcome.code, outcome.codes]).toEqual([0, ['PUTS_UNCHECKED']])
  })

  it('a command and many shards leave the check on', async () => {
    const { code, codes, left } = await runOnBucket([PUTS, COMMAND, CLEANUP], {}, MANY_SHARDS)
    expect({ code, codes, left }).toEqual({ code: 0, codes: ['PUTS_FOUND'], left: [] })
  })
})

it('a cleanup deletes what no listing shows: puts, also failed ones, and checkpoints', async () => {
  const { left, summary } = await runOnBucket(
    [PUTS, CHECKPOINT, CLEANUP],
    {
      intercept(request, response, { objects }) {
        const { method, url = '' } = request
        if (method === 'GET' && url.includes('list-type')) {
          response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>')
          return true
        }
        if (method !== 'PUT' || !/\/new\/obj_.*_0$/.test(url)) return false
        objects.set(url.replace('/bucket/', ''), Buffer.alloc(8192))
        return refuse(response, 400, 'InvalidRequest')
      },
    },
    { concurrency: 2, error_handling: { max_error_share: 1 } },
  )
  expect({ left, status: summary.status, verdict: summary.verdict }).toEqual({
    left: [],
    status: 'completed',
    verdict: 'doubtful',
  })
})

describe('puts are counted', () => {
  const textOf = ({ summary }: Outcome): string | undefined =>
    summary.checks.find(({ causes }) => causes.some(({ code }) => code === 'PUTS_MISSING'))?.text

  it('after a command, which may have removed them', async () => {
    const outcome = await runOnBucket([PUTS, COMMAND, CLEANUP], { fault: 'drop', every: 2 })
    expect([outcome.summary.verdict, outcome.codes, outcome.left]).toEqual(['doubtful', ['PUTS_MISSING'], []])
    expect(textOf(outcome)).toMatch(/40 objects that the run had put are missing: .* or a command of the plan/)
  })

  describe('also', { tags: ['soak'] }, () => {
    it('with --before-each', async () => {
      const outcome = await loadOnBucket('put --once --count 20 --repeat 2 --before-each true', { fault: 'drop' })
      expect([outcome.summary.verdict, outcome.codes]).toEqual(['doubtful', ['PUTS_MISSING']])
    })

    it('if the plan has no cleanup', async () => {
      const { summary, codes } = await runOnBucket([PUTS], { fault: 'drop', every: 10 })
      expect([summary.verdict, codes]).toEqual(['data_lost', ['PUTS_LOST']])
    })

    it('if it ends with a command', async () => {
      const outcome = await runOnBucket([PUTS, COMMAND], { fault: 'drop', every: 10 })
      expect(textOf(outcome)).toMatch(/8 objects that the run had put are missing/)
    })

    it('if they are the parts of a checkpoint', async () => {
      const outcome = await runOnBucket([CHECKPOINT, CLEANUP], {
        intercept({ url = '' }, _, { objects }) {
          if (url.includes('list-type'))
            for (const key of objects.keys()) if (/rank-[01]$/.test(key)) objects.delete(key)
          return false
        },
      })
      expect(textOf(outcome)).toMatch(/^2 objects that the run had put are missing/)
      expect(outcome.said).toContain('--cleanup-run')
    })

    it('before their announced date', async () => {
      expectLoss(
        await loadOnBucket('put --once --count 20', { fault: 'drop', intercept: expiringIn(3600) }),
        'PUTS_LOST',
      )
    })

    it('in many shards', async () => {
      expectLoss(await runOnBucket([PUTS, CLEANUP], { fault: 'drop', every: 10 }, MANY_SHARDS), 'PUTS_LOST')
    })

    it('if the storage refuses to say whether it has them', async () => {
      const outcome = await loadOnBucket('put --once --count 20', {
        fault: 'drop',
        every: 10,
        intercept: (request, response) => isRead(request) && refuse(response, 403, 'AccessDenied'),
      })
      expect(textOf(outcome)).toMatch(/^2 objects that the run had put are missing from the listing/)
    })

    it('if two agents have deleted most of them', async () => {
      const deletes = working('deletes', { op: 'delete', path: 'new/' }, { type: 'hybrid', expected_tasks: 30 })
      let deleted = 0
      const outcome = await runOnBucket([PUTS, deletes, CLEANUP], {
        intercept(request, response, { objects }) {
          if (request.method !== 'DELETE' || !isData(request)) return false
          objects.delete(request.url?.replace('/bucket/', '') ?? '')
          if (++deleted === 60) for (const key of objects.keys()) if (key.includes('obj_')) objects.delete(key)
          response.writeHead(204).end()
          return true
        },
      })
      expect(textOf(outcome)).toMatch(/^20 objects that the run had put are missing/)
    })
  })
})
