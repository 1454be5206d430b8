#!/usr/bin/env node
// Starts paceline on this Node or, if it is too old, on the one that scripts/setup.js has put into node_modules.
import { fileURLToPath, pathToFileURL } from 'node:url'
import { freshBundle } from '../scripts/bundle.js'
import { runCompiled } from '../scripts/compiled.js'
import { installedMain, isInstalled } from '../scripts/dist.js'
import { become, findNode, keepCompiled, setUp } from '../scripts/runtime.js'

const node = findNode()
keepCompiled()
if (node === process.execPath) {
  const installed = installedMain('cli')
  if (installed === undefined) setUp()
  // Deno runs the modules of an installed package, which it caches itself.
  const isModules = installed !== undefined && process.versions.deno !== undefined
  const bundle = installed === undefined ? freshBundle() : installedMain('bundle')
  // Only these commands call enough functions for their compiled code to be worth keeping.
  if (bundle !== undefined && !isModules) runCompiled(bundle, ['run', 'node'].includes(process.argv[2]))
  else if (installed !== undefined) await import(pathToFileURL(installed).href)
  else await import('../src/cli/main.ts')
} else if (node !== undefined) {
  become(node, [fileURLToPath(import.meta.url), ...process.argv.slice(2)], { ignoresCopies: true })
} else {
  const advice = isInstalled()
    ? 'Run "npm install node@26" in your project, or install a newer Node'
    : 'Run "node scripts/setup.js" in its folder once to install a local Node, or use "deno task paceline"'
  process.stderr.write(`paceline needs Node 22.18 or later, but this is ${process.versions.node}. ${advice}\n`)
  process.exit(2)
}
