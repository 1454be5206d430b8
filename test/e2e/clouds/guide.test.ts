/** The guide's lines for S3 on the reference bucket, which has AWS's rules: with the usual four rights, and with a rate limit. */

import { describe, expect, it } from 'vitest'
import { FOUR_RIGHTS } from '../../../bench/calibration/storage/aws-rules.ts'
import { answerAsBucket, BUCKET_ENVIRONMENT } from '../../../bench/calibration/storage/bucket.ts'
import { Service } from '../../../bench/calibration/storage/service.ts'
import { guide, pacelineArguments, shellLines } from '../../docs/pages.ts'
import { runtimeCommand } from '../cluster.ts'
import { closedNetwork } from './closed-network.ts'

/** The test has its own server, time and count. */
const DROPPED = ['--endpoint', '--hosts', '--servers', '--env-file', '--label', '--duration', '--count']

/** Stands for a space within one argument, such as the text of `--beside`. */
const INNER_SPACE = '·'

/** The same requests as the documented line, but fewer and smaller ones. */
function shortened(args: readonly string[]): string {
  let line = args
    .map((word) => word.replaceAll(' ', INNER_SPACE))
    .join(' ')
    .replace(/s3:\/\/\w+/, 's3://bucket')
    .replace(' --vm-identity', '')
  for (const flag of DROPPED) line = line.replace(new RegExp(` ${flag} \\S+`), '')

  const needsLargeObjects = /part_size|--block-size/.test(line)
  line = line
    .replace(/--size \S+/, needsLargeObjects ? '--size 6m' : '--size 4k')
    .replace(/part_size=\S+/, 'part_size=5MiB')

  const prepares = !/ put |--existing/.test(line)
  const count = prepares ? ` --count ${needsLargeObjects ? 1 : 30}` : ''
  return `${line}${count} --duration 1s`
}

/** A loop of the shell stands for its first pass. */
function withoutLoop(line: string): string {
  const [, name, first = '', command] = /^for (\w+) in (\S+).*; do (.*); done$/.exec(line) ?? []
  return command?.replaceAll(`$${name}`, first) ?? line
}

const documented = guide
  .flatMap(shellLines)
  .filter((line) => line.includes('paceline load s3://'))
  .map(withoutLoop)
const LINES = [...new Set(documented.map((line) => shortened(pacelineArguments(line) ?? [])))]

it('the guide has lines for S3', () => {
  expect(LINES.length).toBeGreaterThan(10)
})

describe.each([
  { name: 'with four rights', limit: {} },
  { name: 'with four rights and a rate limit', limit: { requestsPerSecond: 40, failStatus: 503 } },
])('$name', ({ limit }) => {
  it.each(LINES)('paceline %s', async (line) => {
    const objects = { count: 50, bytes: 4096 }
    const service = new Service({ ms: 50, rights: FOUR_RIGHTS, objects, ...limit })
    const network = await closedNetwork()
    const env = { ...BUCKET_ENVIRONMENT, AWS_ENDPOINT_URL: await network.serve(answerAsBucket(service)) }
    const args = line.split(' ').map((word) => word.replaceAll(INNER_SPACE, ' '))
    const { code, printed } = await network.run([...runtimeCommand({}), ...args], env)

    expect(code, printed).toBe(0)
    expect(service.refused).toEqual([])
    if (!line.includes('--no-cleanup')) expect(service.objects.size).toBe(objects.count)

    // These rights can't abort an upload whose part was refused each time.
    expect(printed.includes('may be left'), printed).toBe(service.uploads.size > 0)

    const measured = service.log.filter(({ op, key }) => op === 'get' || !key.includes('prepared-'))
    const wasThrottled = measured.some(({ status }) => status === 503)
    expect(/throttled: .*^DOUBTFUL/ms.test(printed), printed).toBe(wasThrottled)
  })
})
