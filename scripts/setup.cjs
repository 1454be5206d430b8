// Prepares a checkout: gets a local Node if this machine's is unfit, and then installs the dependencies from the lock file.
// With --to-run, it leaves out what only developers need, and what only makes later starts faster.
// An installed package only gets the Node. Does nothing if everything is there.
// Node 12.0 runs this file, so it has no `import`, `?.` or `??`.
const { spawnSync } = require('child_process')
const { existsSync, openSync, readFileSync } = require('fs')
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
const isToRun = process.argv.includes('--to-run')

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
  run(node, [path.join(__dirname, 'package.js'), isToRun ? 'bundle' : 'speed-up'], { env: environmentFor(node) })
}

/** Locks this folder until the process ends, however it ends. On a system without such locks, the setup goes on unprotected. */
function waitForOtherSetups() {
  const options = { stdio: [openSync(__dirname, 'r'), 'ignore', 'ignore'] }
  const isTaken = spawnSync('flock', ['-n', '0'], options).status === 1
  if (!isTaken) return

  process.stderr.write('Waiting for another setup in this folder ...\n')
  spawnSync('flock', ['0'], options)
}

/** Compares versions, because the dates of files change when a clone is copied. */
function hasDependencies() {
  const installed = packagesOf('node_modules/.package-lock.json')
  if (installed === undefined) return false

  return Object.entries(packagesOf('package-lock.json') || {}).every(([place, locked]) => {
    if (place in installed) return installed[place].version === locked.version
    return place === '' || locked.optional || locked.devOptional || (isToRun && locked.dev)
  })
}

/** Undefined if there is no such lock file. */
function packagesOf(name) {
  const file = path.join(root, name)
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')).packages : undefined
}

function installDependencies(env) {
  process.stderr.write(isToRun ? 'Installing dependencies ...\n' : 'Installing dependencies and tools ...\n')
  const which = isToRun ? ['--omit=dev', '--ignore-scripts'] : ['--include=dev']
  run('npm', ['ci', ...which, ...QUIET], { env })
}
