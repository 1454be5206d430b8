/** Credentials from stage to stage, and the errors of their issuers. All issuers are mocks on loopback. */

import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import {
  keepCredentialsUntil,
  keeperForRenewal,
  keeperForStart,
} from '../../../../src/io/stores/http/kept-credentials.ts'
import { PassingError, refusal } from '../../../../src/io/stores/http/passing-errors.ts'
import { readSettings } from '../../../../src/io/stores/remote.ts'
import { onCleanup, tempFolder } from '../../helpers.ts'
import { setEnvironment } from '../s3-servers.ts'
import { hideClouds } from '../store-servers.ts'

const HOUR_MS = 3_600_000

function openPlan(): AbortController {
  const closing = new AbortController()
  keepCredentialsUntil(closing.signal)
  onCleanup(() => closing.abort())
  return closing
}

describe('with a simulated clock', () => {
  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] })
    onCleanup(() => void vi.useRealTimers())
  })

  const issue = async () => ({ expiresAt: Date.now() + HOUR_MS })
  const forStage = keeperForStart('a')

  /** Whether a stage gets credentials from an issuer that fails for this long. */
  async function outlasts(error: Error, seconds: number): Promise<boolean> {
    const until = Date.now() + 1000 * seconds
    const asking = forStage(() => (Date.now() < until ? Promise.reject(error) : issue()))
    const outcome = asking.then(
      () => true,
      () => false,
    )
    await vi.runAllTimersAsync()
    return await outcome
  }

  it('credentials last until a minute before they expire, and no longer than their plan', async () => {
    const plan = openPlan()
    const first = await forStage(issue)
    vi.advanceTimersByTime(HOUR_MS - 61_000)
    expect(await forStage(issue)).toBe(first)

    vi.advanceTimersByTime(2000)
    const second = await forStage(issue)
    expect(second).not.toBe(first)

    plan.abort()
    expect(await forStage(issue)).not.toBe(second)
  })

  it('the next stage gets what a renewal has got, and another identity does not', async () => {
    openPlan()
    await forStage(issue)
    const renewed = await keeperForRenewal('a')(issue)

    expect(await forStage(issue)).toBe(renewed)
    expect(await keeperForStart('b')(issue)).not.toBe(renewed)
  })

  it.each([
    [410, 69.9, true],
    [410, 80, false],
    [429, 59, true],
    [503, 70, false],
    [400, 0.1, false],
  ])('status %i for %d s is outlasted: %s', async (status, seconds, isOutlasted) => {
    expect(await outlasts(refusal(status, 'no'), seconds)).toBe(isOutlasted)
  })

  it('an issuer that refuses connections is only awaited if it has answered before', async () => {
    openPlan()
    const refused = new Error('no credentials', { cause: new PassingError('refused', 0) })
    expect(await outlasts(refused, 1)).toBe(false)

    await forStage(issue)
    vi.advanceTimersByTime(HOUR_MS)
    expect(await outlasts(refused, 60)).toBe(true)
  })

  it('the end of the plan ends the wait', async () => {
    const plan = openPlan()
    const asking = keeperForStart('a', plan.signal)(() => Promise.reject(refusal(410, 'no')))
    await vi.advanceTimersByTimeAsync(100)
    plan.abort(new Error('closed'))

    await expect(asking).rejects.toThrow('closed')
  })
})

describe('--vm-identity', () => {
  const Expiration = new Date(Date.now() + HOUR_MS).toISOString()
  const read = (uri: string) => readSettings([uri], 'http://127.0.0.1:1', {}, { vmIdentity: true })

  /** Gives these answers in turn. All variables for issuers lead to it. */
  async function startIssuer(...answers: { status?: number; body: string; afterMs?: number }[]): Promise<string> {
    const server = createServer((_, response) => {
      const { status = 200, body = '', afterMs = 0 } = answers.shift() ?? { status: 400 }
      setTimeout(() => response.writeHead(status).end(body), afterMs)
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    onCleanup(() => {
      server.close()
      server.closeAllConnections()
    })

    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    hideClouds()
    setEnvironment({
      AWS_EC2_METADATA_SERVICE_ENDPOINT: url,
      AWS_ENDPOINT_URL_STS: url,
      AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
      GCE_METADATA_HOST: url,
    })
    return url
  }

  it.each([
    ['az://account/container/', 410],
    ['gs://bucket/', 503],
  ])('for %s outlasts status %i', async (uri, status) => {
    await startIssuer({ status, body: '' }, { body: '{"access_token":"issued"}' })
    expect(JSON.stringify(await read(uri))).toContain('issued')
  })

  it('outlasts an InvalidIdentityToken of STS', async () => {
    const key = `<AccessKeyId>issued</AccessKeyId><SecretAccessKey>b</SecretAccessKey><Expiration>${Expiration}</Expiration>`
    const result = `<AssumeRoleWithWebIdentityResult><Credentials>${key}</Credentials></AssumeRoleWithWebIdentityResult>`
    await startIssuer(
      { status: 400, body: '<ErrorResponse><Error><Code>InvalidIdentityToken</Code></Error></ErrorResponse>' },
      { body: `<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>` },
    )
    const token = `${tempFolder()}/token`
    writeFileSync(token, 'a.web.token')
    const AWS_ROLE_ARN = 'arn:aws:iam::123456789012:role/bench'
    setEnvironment({ AWS_WEB_IDENTITY_TOKEN_FILE: token, AWS_ROLE_ARN, AWS_REGION: 'eu-west-3' })

    expect(JSON.stringify(await read('s3://bucket/'))).toContain('issued')
  })

  it('waits 2 s for the agent of EKS Pod Identity', async () => {
    const body = JSON.stringify({ AccessKeyId: 'issued', SecretAccessKey: 'b', Token: 'c', Expiration })
    setEnvironment({ AWS_CONTAINER_CREDENTIALS_FULL_URI: await startIssuer({ body, afterMs: 2000 }) })

    expect(JSON.stringify(await read('s3://bucket/'))).toContain('issued')
  })
})
