// Prepares a checkout: installs the dependencies from the lock file and, if this machine's Node is too old, a local Node from
// the npm package `node`. Does nothing if everything is there.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { findNode, LOCAL_NODE, root, run } from './runtime.js'
import { speedUp } from './warm-up.js'

const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm'
const quiet = ['--no-audit', '--no-fund', '--loglevel=error']
const manifest = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))

const installed = path.join(root, 'node_modules', '.package-lock.json')
const lock = path.join(root, 'package-lock.json')
if (!existsSync(installed) || (existsSync(lock) && statSync(lock).mtimeMs > statSync(installed).mtimeMs)) {
  process.stderr.write('Installing dependencies ...\n')
  run(npm, ['ci', '--include=dev', ...quiet])
}

if (findNode() === undefined) {
  const wanted = `node@${manifest.config.localNode}`
  process.stderr.write(`No Node here is new enough for libp2p: installing ${wanted} into node_modules ...\n`)
  // In a separate folder: installing it beside the others would change their locked versions.
  const apart = path.join(root, 'node_modules', '.local-node')
  run(npm, ['install', '--prefix', apart, '--no-package-lock', ...quiet, wanted])
  const made = path.join(apart, 'node_modules', 'node')
  // If npm is configured to skip install scripts, the package's own step has to be run here.
  if (!existsSync(path.join(made, 'bin'))) run('node', ['installArchSpecificPackage.js'], { cwd: made })
  const home = path.join(root, 'node_modules', 'node')
  rmSync(home, { recursive: true, force: true })
  renameSync(made, home)
  rmSync(apart, { recursive: true })
  linkBinary()
  if (findNode() === undefined) {
    throw new Error(`${wanted} did not leave a binary at ${LOCAL_NODE}: install Node ${manifest.engines.node} by hand`)
  }
}

await speedUp()

/** Links it as npm would, so that the scripts of package.json use the local Node too. */
function linkBinary() {
  if (process.platform === 'win32') return
  const link = path.join(root, 'node_modules', '.bin', 'node')
  mkdirSync(path.dirname(link), { recursive: true })
  rmSync(link, { force: true })
  symlinkSync(path.relative(path.dirname(link), LOCAL_NODE), link)
}
