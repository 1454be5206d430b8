/**
 * The program on each host: joins the group, meets in a loop, and joins again whenever it is out. It prints one JSON line for each
 * meeting and each error. A line on its standard input makes it leave.
 */

import { createHash, randomUUID } from 'node:crypto'
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { GroupError, type GroupOptions, joinGroup } from '../../../src/mod.ts'
import { hashText } from '../../../src/work/random.ts'
import { Prng } from '../../sim/prng.ts'
import type { Brought, Logged } from './rules.ts'

const options: GroupOptions = JSON.parse(process.argv[2] ?? '')
const pauses = new Prng(hashText(options.name ?? ''))
const log = (line: Logged): void => void process.stdout.write(`${JSON.stringify(line)}\n`)
let leaving = new AbortController()
process.stdin.on('data', () => leaving.abort(new GroupError('LEFT', 'It was told to leave')))
process.stdin.on('end', () => process.exit(0))

async function takePart(): Promise<never> {
  const group = await joinGroup('chaos', { ...options, signal: leaving.signal })
  try {
    const life = randomUUID()
    for (let line: string | null = null; ; await sleep(pauses.between(0, 100))) {
      const { data, number, ...rest } = await group.meet<Brought>({ life, token: randomUUID(), line })
      const brought: Brought[] = [...data.values()]
      line =
        brought.find((one) => one.line !== null)?.line ??
        createHash('sha1').update(JSON.stringify(brought)).digest('hex')
      log({ type: 'meeting', life, meeting: { line, number, brought, ...rest } })
    }
  } finally {
    await group.leave()
  }
}

for (;;) {
  await takePart().catch((error: unknown) => {
    if (!(error instanceof GroupError)) throw error
    log({ type: 'out', code: error.code, message: error.message })
  })
  leaving = new AbortController()
}
