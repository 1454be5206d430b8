/** Which of the files that a prepare finds it keeps, and what tiny files contain. */

import { execFileSync } from 'node:child_process'
import { readFileSync, truncateSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { StageResult, StageWork } from '../../../../src/work/types.ts'
import { execute, objectSet, op, prepare, tempFolder } from '../../helpers.ts'
import { CHOOSERS } from '../../traced-stages.ts'
import { bindfs, hasBindfs } from '../consistency/bindfs.ts'

const script = new URL('../../run-stages.ts', import.meta.url).pathname

function run(folder: string, flags: readonly string[], ...works: StageWork[]): StageResult[] {
  const input = JSON.stringify({ folder, agents: ['a'], works })
  return JSON.parse(execFileSync(process.execPath, [...flags, script], { input, encoding: 'utf8' })).flat()
}

const setIn = (folder: string, bytes: number, count = 2) =>
  objectSet(`file://${folder}/${bytes}/`, { count, size: { kind: 'fixed', bytes } })

describe.each(CHOOSERS)('with %s', (_, flags) => {
  /** `seenAs`: the same folder, as the prepare reaches it. */
  function expectRewritten(folder: string, seenAs: string, sizes: readonly number[]): void {
    const work = prepare(
      sizes.map((bytes) => setIn(seenAs, bytes)),
      { concurrency: 4 },
    )
    run(seenAs, flags, work)

    const files = sizes.map((bytes) => `${folder}/${bytes}/prepared-00000001.dat`)
    const written = files.map((file) => readFileSync(file))
    for (const [at, file] of files.entries()) {
      truncateSync(file, 0)
      execFileSync('fallocate', ['--length', `${sizes[at]}`, file])
      // Cached pages make the file system report data in place of a hole.
      readFileSync(file)
    }

    expect(run(seenAs, flags, work)[0]?.objects).toMatchObject({ created: sizes.length, existed: sizes.length })
    expect(files.map((file, at) => written[at]?.equals(readFileSync(file)))).not.toContain(false)
  }

  it('a prepare writes a file that was only reserved, and keeps the others', () => {
    const folder = tempFolder()
    // Several lanes write the last size together.
    expectRewritten(folder, folder, [100, 4097, 2 ** 20, 2 ** 26])
  })

  it.skipIf(!hasBindfs)('it does the same on FUSE (needs root)', async () => {
    const [folder, mount] = [tempFolder(), `${tempFolder()}/mount`]
    await bindfs(folder, mount)
    expectRewritten(folder, mount, [100, 4097, 2 ** 20])
  })

  it('files of less than 8 bytes are right through another path, whoever has written them', () => {
    const parent = tempFolder()
    const sizes = [1, 4, 7]
    run(parent, [], prepare(sizes.map((bytes) => setIn(`${parent}/c`, bytes, 20))))
    run(parent, ['--no-addons'], prepare(sizes.map((bytes) => setIn(`${parent}/js`, bytes, 20))))
    for (const name of ['c', 'js']) execFileSync('mv', [`${parent}/${name}`, `${parent}/moved-${name}`])

    const gets = ['c', 'js'].flatMap((name) =>
      sizes.map((bytes) => op('get', `file://${parent}/moved-${name}/${bytes}/*`)),
    )
    const [result] = run(parent, flags, execute(gets, { isEpoch: true, durationMs: null, verify: true }))
    expect(result).toMatchObject({ errorSamples: [], verified: { reads: 120 } })
  })
})
