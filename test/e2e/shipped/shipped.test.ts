/** Other suites run the sources. This one runs what users get, with each source of credentials and each module that is loaded on demand. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { orElse } from '../../../src/shared/io-errors.ts'
import { LyingS3 } from '../../bucket/lying-s3.ts'
import { onCleanup } from '../../cleanups.ts'
import { Program } from '../cluster.ts'
import { type Cloud, startCloud } from './cloud.ts'
import { CREDENTIAL_RUNS } from './credentials.ts'
import { FORMS, ROOT } from './forms.ts'
import { FILES, USES, type Use } from './on-demand.ts'

const hasEntra = orElse(() => createRequire(import.meta.url).resolve('@azure/identity') !== '', false)

/** Issues keys for two seconds, and notes if its parent's main thread hasn't started it. */
const SHORT_KEYS = `#!/bin/sh
grep -qw $$ /proc/$PPID/task/$PPID/children
[ $? = 1 ] && echo renewed apart > $HOME/apart
date -u -d '+2 seconds' '+{ "Version": 1, "AccessKeyId": "short", "SecretAccessKey": "made-up", "Expiration": "%FT%TZ" }'
`

/** Returns all that the script prints. In it, `paceline` stands for these words. */
async function shell(cloud: Cloud, words: readonly string[], script: string, env: NodeJS.ProcessEnv): Promise<string> {
  cloud.write('bin/paceline', `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`)
  const program = new Program(['sh', '-c', `exec 2>&1; ${script}`], { cwd: cloud.home, env: { ...cloud.env, ...env } })
  await program.ended
  return program.stdout
}

async function perform({ script, prints }: Use, cloud: Cloud, words: readonly string[]): Promise<void> {
  const bucket = new LyingS3()
  onCleanup(() => bucket.close())
  for (const [name, text] of Object.entries(FILES)) cloud.write(name, text)

  const env = {
    AWS_ENDPOINT_URL_S3: await bucket.listen(),
    AWS_ACCESS_KEY_ID: 'made-up',
    AWS_SECRET_ACCESS_KEY: 'made-up',
  }
  const printed = await shell(cloud, words, script, env)
  expect(printed).toMatch(prints)
  expect(printed).not.toMatch(/is not (a function|a constructor|defined)|Cannot (find module|read properties)/)
}

describe.each(Object.entries(FORMS))('the %s', (_, build) => {
  let folder: string
  let words: string[]

  beforeAll(async () => {
    folder = mkdtempSync(`${tmpdir()}/paceline-shipped-`)
    // The executable unpacks itself there once.
    words = ['env', `XDG_CACHE_HOME=${folder}/cache`, ...(await build(folder))]
  }, 600_000)
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  for (const sources of CREDENTIAL_RUNS) {
    const names = sources.map(({ name }) => name).join(', ')

    it.skipIf(names.includes('Entra') && !hasEntra)(`gets credentials from ${names}`, async () => {
      const cloud = await startCloud()
      const stages = sources.map(({ target, profiles }, at) => {
        const workload = [{ op: 'put', path: target, size: 1, credentials: profiles }]
        return { name: `cloud-${at}`, type: 'hybrid', expected_tasks: 40, concurrency: profiles?.length ?? 1, workload }
      })
      cloud.write('plan.yaml', { stages })

      const env = Object.assign({}, ...sources.map((source) => source.setUp(cloud)))
      expect(await shell(cloud, words, 'paceline run plan.yaml --agents 1 --proxy', env)).toMatch(/PASSED|DOUBTFUL/)

      const wanted = sources.flatMap(({ shows }) => shows)
      expect(wanted.filter((part) => !cloud.seen.some((request) => request.includes(part)))).toEqual([])
    })
  }

  it('renews the credentials of an integrity stage in another thread', async () => {
    const cloud = await startCloud()
    const bucket = new LyingS3()
    onCleanup(() => bucket.close())

    cloud.write('.aws/config', `[default]\ncredential_process = exec ${cloud.write('issue', SHORT_KEYS)}`)
    const during = [
      { at: '0s', command: 'sh', args: ['-c', 'timeout 60 sh -c "until [ -e $HOME/apart ]; do sleep 0.1; done"'] },
    ]
    cloud.write('plan.yaml', {
      target: 's3://bucket/x/',
      stages: [{ type: 'integrity', objects: 20, duration: '3s', during }],
    })

    const script = 'paceline run plan.yaml --agents 1; cat apart'
    expect(await shell(cloud, words, script, { AWS_ENDPOINT_URL_S3: await bucket.listen() })).toMatch(
      /none lost.*^renewed apart$/ms,
    )
  })

  it.each(USES)('runs $loads', async (use) => await perform(use, await startCloud(), words))
})

/** It also gives local agents the sources in place of the bundle. */
const NOTE_IMPORTS = `require('node:module').registerHooks({
  resolve(name, context, next) {
    const found = next(name.replace('/bin/paceline.js', '/src/cli/main.ts'), context)
    process.getBuiltinModule('fs').appendFileSync(__dirname + '/loaded', found.url + '\\n')
    return found
  },
})`

it.each(USES)('the sources show that its command loads $loads', { tags: ['soak'] }, async (use) => {
  const cloud = await startCloud()
  const options = `NODE_OPTIONS=--require ${cloud.write('note.cjs', NOTE_IMPORTS)}`
  const compiled = `NODE_COMPILE_CACHE=${process.env.NODE_COMPILE_CACHE}`
  await perform(use, cloud, ['env', options, compiled, process.execPath, `${ROOT}/src/cli/main.ts`])

  const loaded = readFileSync(`${cloud.home}/loaded`, 'utf8')
  expect(use.loads.filter((name) => !loaded.includes(`/${name}`))).toEqual([])
})
