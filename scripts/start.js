// Starts the fastest form of Paceline that is here. bin/paceline.js loads this on a Node that is new enough.
import { spawnSync } from 'node:child_process'
import module from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { freshBundle } from './bundle.js'
import { runCommand } from './compiled.js'
import { installedMain } from './dist.js'
import { cacheFolder, root } from './runtime.cjs'

const installed = installedMain('cli')
// Deno runs the modules of an installed package, which it caches itself.
const isModules = installed !== undefined && process.versions.deno !== undefined
const cache = isModules ? null : keepCompiled()
if (installed === undefined) setUp()
const bundle = installed === undefined ? freshBundle() : installedMain('bundle')
if (bundle !== undefined && !isModules) runCommand(bundle, installed === undefined ? null : cache, cache !== null)
else if (installed !== undefined) await import(pathToFileURL(installed).href)
else await startSources()

/** Says why the start is slow. Processes that this one starts don't say it again. */
async function startSources() {
  if (process.env.PACELINE_FROM_SOURCES === undefined && process.versions.deno === undefined) {
    process.stderr.write(`Starting slowly, from the sources. To start quickly, run "npm run setup" in ${root}\n`)
  }
  process.env.PACELINE_FROM_SOURCES = '1'
  await import('../src/cli/main.ts')
}

/**
 * Caches compiled sources, if this Node can: that saves half the CPU time of a start, and of starting a thread. Has no effect
 * if the folder can't be written. Returns the folder, or null if there is none.
 */
function keepCompiled() {
  let folder
  try {
    folder = cacheFolder()
  } catch {
    return null
  }
  // Also applies to threads and to peers started by this process.
  process.env.NODE_COMPILE_CACHE ??= folder
  module.enableCompileCache?.(process.env.NODE_COMPILE_CACHE)
  return folder
}

/** Installs the dependencies of a checkout if it has none: npm only links a folder that a project depends on. */
function setUp() {
  try {
    import.meta.resolve('libp2p')
  } catch {
    // Standard output is for the command itself.
    const { status, signal } = spawnSync(process.execPath, [path.join(root, 'scripts', 'setup.cjs'), '--to-run'], {
      stdio: ['ignore', 2, 2],
    })
    if (status !== 0) process.exit(signal === null ? 2 : 130)
  }
}
