// Prepares a checkout: gets a local Node if this machine's is unfit, and then installs the dependencies from the lock file.
// An installed package only gets the Node. Does nothing if everything is there.
// Node 12.0 runs this file, so it has no `import`, `?.` or `??`.
const { spawnSync } = require('child_process')
const { existsSync, openSync, statSync } = require('fs')
const path = require('path')
const { linkLocalNode, QUIET, withNewNode } = require('./local-node.cjs')
const {
  environmentFor,
  findNode,
  isInstalled,
  LOCAL_NODE,
  packageHome,
  root,
  run,
  runsSources,
} = require('./runtime.cjs')

const isPackage = isInstalled() && !existsSync(path.join(root, 'package-lock.json'))

try {
  waitForOtherSetups()
  if (isPackage) setUpPackage()
  else setUpCheckout()
} catch (error) {
  const command = isPackage ? 'this command' : '"npm run setup"'
  process.stderr.write(`The setup failed: ${error.message}\nFix that, and run ${command} again.\n`)
  process.exitCode = 1
}

function setUpPackage() {
  if (findNode() === undefined) withNewNode(() => {}, packageHome())
  process.stderr.write('Paceline is ready.\n')
}

function setUpCheckout() {
  const needsLocalNode = !runsSources() || process.execPath === LOCAL_NODE
  if (!hasDependencies() || (needsLocalNode && !existsSync(LOCAL_NODE))) {
    // An old npm can't read the lock file. On an old Node, every npm leaves out the bundler's binary.
    if (needsLocalNode) withNewNode(installDependencies)
    else installDependencies(process.env)
  }
  if (existsSync(LOCAL_NODE)) linkLocalNode()

  const node = findNode()
  run(node, [path.join(__dirname, 'package.js'), 'speed-up'], { env: environmentFor(node) })
}

/** Locks this folder until the process ends, however it ends. On a system without such locks, the setup goes on unprotected. */
function waitForOtherSetups() {
  const options = { stdio: [openSync(__dirname, 'r'), 'ignore', 'ignore'] }
  const isTaken = spawnSync('flock', ['-n', '0'], options).status === 1
  if (!isTaken) return

  process.stderr.write('Waiting for another setup in this folder ...\n')
  spawnSync('flock', ['0'], options)
}

function hasDependencies() {
  const installed = path.join(root, 'node_modules', '.package-lock.json')
  const lock = path.join(root, 'package-lock.json')
  if (!existsSync(installed)) return false
  return !existsSync(lock) || statSync(lock).mtimeMs <= statSync(installed).mtimeMs
}

function installDependencies(env) {
  process.stderr.write('Installing dependencies ...\n')
  run('npm', ['ci', '--include=dev', ...QUIET], { env })
}
