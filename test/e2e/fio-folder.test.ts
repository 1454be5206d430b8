/** `paceline run job.fio` on this machine works where fio would, and leaves the user's files alone. */

import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster, hasDeno } from './cluster.ts'

const PRECIOUS = 'p'.repeat(8192)

async function run(cluster: Cluster, job: string, flags: readonly string[], runtime: 'node' | 'deno' = 'node') {
  writeFileSync(path.join(cluster.folder, 'job.fio'), job.replaceAll(' ', '\n'))
  const program = cluster.command(['run', 'job.fio', ...flags], { runtime })
  return { code: (await program.ended).code, text: program.stderr + program.stdout }
}

describe.skipIf(!hasFio)('a fio job on this machine', () => {
  it('works in the current folder, which it names once, and its agents may share a new file', async () => {
    await using cluster = await Cluster.create()
    const job = '[global] size=8k rw=write stonewall [own] [one] filename=shared [two] filename=shared'
    const { code, text } = await run(cluster, job, ['--agents', '2'], hasDeno ? 'deno' : 'node')

    expect(code, text).toBe(0)
    expect(text.match(/.*fio's working folder is .*/g)).toEqual([
      `fio's working folder is ${realpathSync(cluster.folder)}.`,
    ])
    expect(existsSync(path.join(cluster.folder, 'shared'))).toBe(true)
  })

  it('only overwrites a file of its own size with the --allow that the refusal names', async () => {
    await using cluster = await Cluster.create()
    const file = path.join(cluster.folder, 'disk.img')
    writeFileSync(file, PRECIOUS)
    const job = '[global] size=8k rw=write [old] filename=disk.img [new]'

    const refused = await run(cluster, job, ['--agents', '1'])
    expect(refused.code).not.toBe(0)
    expect(readFileSync(file, 'utf8')).toBe(PRECIOUS)

    const [, place = ''] = /--allow\s+(file:\S*\w)/.exec(refused.text) ?? []
    const allowed = await run(cluster, job, ['--agents', '1', '--allow', place])
    expect(allowed.code, allowed.text).toBe(0)
    expect(readFileSync(file, 'utf8')).not.toBe(PRECIOUS)
  })

  it('works in the folder of --allow instead', async () => {
    await using cluster = await Cluster.create()
    const other = path.join(realpathSync(cluster.folder), 'other')
    mkdirSync(other)
    const { text } = await run(cluster, '[a] size=8k filename=file', ['--agents', '1', '--allow', other])

    expect(text).toContain(`fio's working folder is ${other}.`)
    expect(existsSync(path.join(other, 'file'))).toBe(true)
  })
})
