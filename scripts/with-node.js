// node scripts/with-node.js FILE [ARG ...]: runs a script on a Node that is new enough.
// A command on Deno builds the executable this way, because the Node in the PATH may be too old.
import { become, findNode } from './runtime.cjs'

const node = findNode()
if (node === undefined) {
  process.stderr.write(`Node ${process.versions.node} is too old: run "node scripts/setup.cjs" first\n`)
  process.exit(2)
}
become(node, process.argv.slice(2))
