/**
 * Lets the engine start its threads from the bundle, if that is current. A thread that loads the sources takes much longer to
 * start, and many tests start several. Processes that tests start aren't affected, so those that run the sources still cover that case.
 */

import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import process from 'node:process'
import threads, { type WorkerOptions } from 'node:worker_threads'

const root = path.resolve(import.meta.dirname ?? 'test', '..')

/** By the URL of an entry point in the sources. Empty without a current bundle. */
async function bundledEntries(): Promise<Map<string, string>> {
  const { freshBundle, THREADS } = await import(path.join(root, 'scripts/bundle.js'))
  const main: string | undefined = freshBundle()
  if (main === undefined) return new Map()

  const entries: string[] = THREADS.map(({ entry }: { entry: string }) => entry)
  return new Map(
    entries.map((entry) => [
      new URL(`../src/io/${entry}.ts`, import.meta.url).href,
      path.join(path.dirname(main), `${entry}.js`),
    ]),
  )
}

/** Deno doesn't use the bundle. Suites that share a process only need this once. */
export async function useBundledThreads(): Promise<void> {
  if (process.versions.deno !== undefined || threads.Worker.name === 'BundledWorker') return

  const bundled = await bundledEntries()
  threads.Worker = class BundledWorker extends threads.Worker {
    constructor(entry: string | URL, options?: WorkerOptions) {
      super(bundled.get(String(entry)) ?? entry, options)
    }
  }
  syncBuiltinESMExports()
}
