// Installs a Node and an npm from the registry. Node 12.0 runs this file, so it has no `import`, `?.` or `??`.
const { execFileSync, spawnSync } = require('child_process')
const { existsSync, mkdirSync, renameSync, symlinkSync, writeFileSync } = require('fs')
const path = require('path')
const { config, engines } = require('../package.json')
const { environmentFor, LIBATOMIC_FOLDER, LOCAL_HOME, root, run } = require('./runtime.cjs')

const QUIET = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error']

const PLATFORM = `${process.platform}-${process.arch}`
const NODE_PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`
const NPM_PROGRAMS = ['npm', 'npx']

/** What `node` means in the scripts of package.json. It does the same as `environmentFor`. */
const STARTER = `#!/bin/sh
root=\${0%/*}/../..
node=$root/node_modules/node/bin/node
case $("$node" --version 2>&1) in
  *libatomic.so*) export LD_LIBRARY_PATH="\${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$root/${path.relative(root, LIBATOMIC_FOLDER)}" ;;
esac
exec "$node" "$@"
`

/** Node 12 has no function for this. */
const remove = (name) => run('rm', ['-rf', name])

/** Installs packages below `folder`, apart from the locked dependencies. Throws with npm's reason. */
function download(packages, folder, flags = []) {
  const args = ['install', '--prefix', folder, '--no-package-lock', '--ignore-scripts', ...QUIET, ...flags, ...packages]
  const { status, stderr, error } = spawnSync('npm', args, { cwd: root, encoding: 'utf8' })
  if (status === 0) return

  remove(folder)
  const why = error === undefined ? stderr.trim() : `npm doesn't start (${error.message})`
  throw new Error(`Cannot get ${packages.join(' and ')} from the npm registry:\n${why}`)
}

/** Calls `install` with variables that select a new Node and npm. Then moves both to `place`; `npm ci` would have removed them from node_modules. */
function withNewNode(install, place = LOCAL_HOME) {
  const isInCheckout = place === LOCAL_HOME
  const where = isInCheckout ? 'node_modules' : place
  process.stderr.write(`Installing Node ${config.localNode} into ${where}, because this machine's is too old ...\n`)
  const work = path.join(isInCheckout ? root : path.dirname(place), '.local-node')
  // A setup that was killed has left it.
  remove(work)

  try {
    const home = fetchNode(work)
    install(environmentOf(home))
    renameSync(home, place)
  } finally {
    remove(work)
  }
}

/** Returns a folder whose `bin` has node, npm and npx. */
function fetchNode(work) {
  download([`${NODE_PACKAGE}@${config.localNode}`, `npm@${config.localNpm}`], work, ['--no-engine-strict'])

  const home = path.join(work, 'node_modules', NODE_PACKAGE)
  renameSync(path.join(work, 'node_modules', 'npm'), path.join(home, 'npm'))
  for (const name of NPM_PROGRAMS) symlinkSync(`../npm/bin/${name}-cli.js`, path.join(home, 'bin', name))
  // npx looks for global packages there.
  mkdirSync(path.join(home, 'lib'), { recursive: true })

  // The new npm needs this machine's settings, such as a mirror or a proxy.
  const settings = execFileSync('npm', ['config', 'get', 'globalconfig', ...QUIET], { encoding: 'utf8' })
  writeFileSync(path.join(home, 'npm', 'npmrc'), `globalconfig=${settings}`)
  return home
}

/** Throws if the Node in `home` doesn't start. */
function environmentOf(home) {
  const node = path.join(home, 'bin', 'node')
  const env = { ...environmentFor(node), PATH: `${path.dirname(node)}:${process.env.PATH}` }
  const { status, stderr, error } = spawnSync(node, ['--version'], { env, encoding: 'utf8' })
  if (status === 0) return env

  const why = error === undefined ? stderr.trim() : error.message
  const advice = `It needs glibc 2.28 or later, and a mount without noexec. Otherwise, install Node ${engines.node} yourself.`
  throw new Error(`Node ${config.localNode} doesn't start here: ${why}\n${advice}`)
}

/** Makes the scripts of package.json use the local Node, and its npm: Debian's npm only works on Debian's Node. */
function linkLocalNode() {
  const starter = path.join(LOCAL_HOME, 'start.sh')
  if (existsSync(starter)) return

  // If npm removes the local Node, these links lead nowhere, and the shell skips them.
  const link = (name, target) => run('ln', ['-sf', `../node/${target}`, path.join(root, 'node_modules', '.bin', name)])
  for (const name of NPM_PROGRAMS) {
    if (existsSync(path.join(LOCAL_HOME, 'bin', name))) link(name, `bin/${name}`)
  }
  link('node', 'start.sh')
  writeFileSync(starter, STARTER, { mode: 0o755 })
}

module.exports = { download, linkLocalNode, QUIET, withNewNode }
