/** Checks which parts a process really loads when it imports one. tidy.test.ts only reads the imports. */

import { execFile } from 'node:child_process'
import { globSync } from 'node:fs'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { root } from './docs/pages.ts'

const programWith = (then: string): string => `
  import { registerHooks } from 'node:module'
  import { pathToFileURL } from 'node:url'

  const loaded = []
  registerHooks({ load: (url, context, next) => loaded.push(url) && next(url, context) })
  for (const file of process.argv.slice(1)) await import(pathToFileURL(file))
  ${then}
  const sources = pathToFileURL('src/').href
  console.log(JSON.stringify(loaded.filter((url) => url.startsWith(sources)).map((url) => url.slice(sources.length))))`

/** Imports the files that match in a new process, runs the code `then`, and returns the parts of src that it has loaded. */
async function partsLoadedBy(pattern: string, then = ''): Promise<string[]> {
  // The scripts of the page only run in a browser.
  const files = globSync(pattern, { cwd: root }).filter((file) => !file.startsWith('src/report/page/'))
  const args = ['--input-type=module', '--eval', programWith(then), ...files]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root })
  return [...new Set<string>(JSON.parse(stdout).map((file: string) => file.split('/')[0]))].sort()
}

// Deno has other flags, and loads the same files.
describe.skipIf('Deno' in globalThis)('a process that imports', () => {
  it.each(['results', 'report', 'plan'])('all files of %s loads no file of io or mesh', async (part) => {
    const loaded = await partsLoadedBy(`src/${part}/**/*.ts`)
    expect(loaded).toContain(part)
    expect(loaded.filter((one) => ['io', 'mesh'].includes(one))).toEqual([])
  })

  it('results loads no parser of plans', async () => {
    expect(await partsLoadedBy('src/results/mod.ts')).toEqual(['barrier', 'criteria', 'results', 'shared', 'work'])
  })

  it("report, and reading a folder of today's format, load no parser of plans", async () => {
    const reading = (dir: string): string =>
      `const { readResults } = await import(pathToFileURL('src/results/mod.ts'))
      await readResults(${JSON.stringify(dir)})`

    const today = 'test/released/formats/13/counted'
    expect(await partsLoadedBy('src/report/mod.ts', reading(today))).not.toContain('plan')
    expect(await partsLoadedBy('src/report/mod.ts', reading('test/released/formats/11/loads'))).toContain('plan')
  })

  it('all files of work loads nothing else but shared', async () => {
    expect(await partsLoadedBy('src/work/**/*.ts')).toEqual(['shared', 'work'])
  })
})
