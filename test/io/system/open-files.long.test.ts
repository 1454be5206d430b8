/** Files stay open between operations, which saves calls. There are never more open files than the process may have. */

import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { native } from '../../../src/io/system/native.ts'
import { countOf, MANY_LANES, onFiles, op, operations, runStage, tempFolder } from '../helpers.ts'

/** Counts the system calls of `script` that contain `text`. `isOfLane`: only those of the thread that makes most of them. */
async function callsOf(
  script: string,
  args: readonly string[],
  names: string,
  text: string,
  isOfLane = false,
): Promise<number[]> {
  const traces = tempFolder()
  const file = fileURLToPath(new URL(script, import.meta.url))
  // With one file for all threads, strace splits a call that overlaps another, and only the second half has an opened path.
  const flags = ['-ff', '-y', '-o', `${traces}/thread`, '-e', `trace=${names}`]
  await promisify(execFile)('strace', [...flags, process.execPath, file, ...args])

  const threads = readdirSync(traces)
    .map((name) => readFileSync(`${traces}/${name}`, 'utf8').split('\n'))
    .map((lines) => lines.filter((line) => line.includes(text)))
    .sort((a, b) => b.length - a.length)
  const lines = (isOfLane ? threads.slice(0, 1) : threads).flat()
  return names.split(',').map((name) => lines.filter((line) => line.includes(`${name}(`)).length)
}

const canTrace = existsSync('/usr/bin/strace') && native() !== null

it.skipIf(!canTrace)('ranged reads open each file once, and each is one call (needs strace)', async () => {
  const folder = tempFolder()
  for (const name of ['a', 'b', 'c']) writeFileSync(`${folder}/listed-${name}`, Buffer.alloc(8192))
  // After the stage, other threads look for holes in these files.
  expect(await callsOf('traced.ts', [folder, 'get'], 'openat,pread64', '/listed-', true)).toEqual([3, 300])
})

it.skipIf(!canTrace)('a put with sync waits for the disk, others do not (needs strace)', async () => {
  const folder = tempFolder()
  const [synced = 0, written] = await callsOf('traced.ts', [folder, 'put'], 'fsync,pwrite64', '/synced/')
  expect(synced).toBeGreaterThan(0)
  expect(synced).toBe(written)
  expect(await callsOf('traced.ts', [folder, 'put'], 'fsync', '/cached/')).toEqual([0])
})

describe('the limit of open files', () => {
  const script = fileURLToPath(new URL('few-files.ts', import.meta.url))
  const deno = path.join(fileURLToPath(new URL('../../..', import.meta.url)), 'node_modules/.bin/deno')

  const runtimes = [['Deno', `"${deno}" run -A`]]
  if (process.versions.deno === undefined) runtimes.push(['Node', `"${process.execPath}"`])

  it.each(runtimes)('is raised as far as allowed and kept by all lanes on %s', async (_name, program) => {
    const command = `ulimit -Sn 200 && ulimit -Hn 300 && exec ${program} "$0" "$@"`
    const args = ['-c', command, script, tempFolder(), '8', '64', '1000']
    const { stdout } = await promisify(execFile)('bash', args, { timeout: 55_000 })
    const { openFilesMax, seen } = JSON.parse(stdout)
    expect(openFilesMax).toBe(300)
    const full = { count: 5000, errors: 0 }
    expect(seen).toEqual([
      { lanes: 2, count: 1000, errors: 0 },
      { lanes: 8, ...full },
      { lanes: 64, ...full },
      // Three files per lane, and 64 for the rest of the process.
      { lanes: 78, ...full },
    ])
  })
})

// Deno can't open them.
it.skipIf(process.versions.deno !== undefined).each([2, MANY_LANES])(
  'files whose names are not UTF-8 can be read, listed and deleted (%i lanes)',
  async (concurrency) => {
    const { folder, base, engine } = onFiles()
    const odd = Buffer.from('d\xe9j\xe0 vu/caf\xe9 \xff.txt', 'latin1')
    const place = Buffer.concat([Buffer.from(`${folder}/data/`), odd])
    mkdirSync(place.subarray(0, place.lastIndexOf('/')), { recursive: true })
    writeFileSync(place, Buffer.alloc(5000))
    for (const rangeBytes of [null, 4096]) {
      const gets = operations([op('get', `${base}**`, { rangeBytes })], 20, { concurrency })
      const ran = await runStage(engine, gets)
      expect([ran.errorSamples, countOf(ran, 'get').bytes]).toEqual([[], 20 * (rangeBytes ?? 5000)])
    }
    const deleted = await runStage(engine, operations([op('delete', `${base}**`)], 1, { concurrency }))
    expect(deleted.objects.deleted).toBe(1)
    const missing = await runStage(engine, operations([op('get', `${base}**`)], 1, { concurrency }))
    expect(missing.code).toBe('NO_OBJECTS')
  },
)

it.skipIf(native() === null)('the table of open files has its full size before a lane starts', () => {
  const numberIn = (file: string, pattern: RegExp) =>
    Number(pattern.exec(readFileSync(`/proc/self/${file}`, 'utf8'))?.[1])

  native()?.open(1, 16, 1, 8192, 0, 0, 0)
  native()?.close()

  const allowed = numberIn('limits', /Max open files\s+(\d+)/)
  expect(numberIn('status', /FDSize:\s+(\d+)/)).toBeGreaterThanOrEqual(Math.min(allowed, 32_768))
})
