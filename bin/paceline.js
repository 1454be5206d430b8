#!/usr/bin/env node
// Starts paceline on this Node or, if it is too old, on the one that the setup has installed.
// Node 12.0 runs this file, so it is CommonJS: see package.json in this folder.
require('../scripts/hold-signals.cjs')
const { become, findNode, flagsForLimits, isInstalled } = require('../scripts/runtime.cjs')

/** Returns the path as one word of the shell. */
const quoted = (file) => (/^[\w@./-]+$/.test(file) ? file : `'${file.replace(/'/g, "'\\''")}'`)

const node = findNode()
const flags = flagsForLimits()
if (node === process.execPath && flags.every((flag) => process.execArgv.includes(flag))) {
  import('../scripts/start.js')
} else if (node !== undefined) {
  become(node, [...flags, __filename, ...process.argv.slice(2)], { ignoresCopies: true })
} else {
  const advice = isInstalled()
    ? `Run "node ${quoted(require.resolve('../scripts/setup.cjs'))}" once to install a Node only for Paceline, or install a newer Node`
    : 'Run "npm run setup" in its folder once to install a local Node, or use "deno task paceline"'
  process.stderr.write(`paceline needs Node 26 or later, but this is ${process.versions.node}. ${advice}\n`)
  process.exit(2)
}
