// Finds and starts a Node that can run the TypeScript sources. Node 12.0 runs this file, so it has no `import`, `?.` or `??`.
const { spawn, spawnSync } = require('child_process')
const { existsSync, lstatSync, mkdirSync, readFileSync, realpathSync, statSync } = require('fs')
const { constants, tmpdir } = require('os')
const path = require('path')

const root = path.resolve(__dirname, '..')

/** Whether npm installed this as a package. */
const isInstalled = () => root.split(path.sep).includes('node_modules')

/** No other user can place code there. An installed package writes nothing into its own folder, so it throws if the user has none. */
function cacheFolder(project = root) {
  return project === root && isInstalled() ? cacheOfUser() : path.join(project, 'node_modules', '.cache', 'paceline')
}

/** In the first of the places that the executable would use too. Each installed package has a folder of its own there. */
function cacheOfUser() {
  const { PACELINE_HOME, XDG_CACHE_HOME, HOME } = process.env
  const named = [PACELINE_HOME, XDG_CACHE_HOME && `${XDG_CACHE_HOME}/paceline`, HOME && `${HOME}/.cache/paceline`]
  // Under sudo, the variables may name the home of another user.
  const usual = named.filter((place) => place && path.isAbsolute(place) && isOwn(statSync(nearestExisting(place))))
  const name = require('crypto').createHash('sha256').update(root).digest('hex').slice(0, 16)

  for (const place of [...usual, path.join(tmpdir(), `paceline-${userId()}`)]) {
    try {
      mkdirSync(place, { recursive: true, mode: 0o700 })
      const stats = usual.includes(place) ? statSync(place) : lstatSync(place)
      if (!isOwn(stats) || (stats.mode & 0o022) !== 0) continue
      const folder = path.join(place, 'packages', name)
      mkdirSync(folder, { recursive: true, mode: 0o700 })
      return folder
    } catch {
      // It is read-only or full.
    }
  }
  throw new Error('No cache folder can be written: set PACELINE_HOME to a folder of your own')
}

const userId = () => (process.geteuid === undefined ? 0 : process.geteuid())
const isOwn = (stats) => stats.uid === userId()
const nearestExisting = (place) => (existsSync(place) ? place : nearestExisting(path.dirname(place)))

/** The oldest major version of Node that runs Paceline, as in `engines` of package.json. */
const NODE_MIN = 26

/** Where the setup puts a Node with its npm, if this machine's Node is unfit. */
const LOCAL_HOME = path.join(root, 'node_modules', 'node')
const LOCAL_NODE = path.join(LOCAL_HOME, 'bin', process.platform === 'win32' ? 'node.exe' : 'node')

/** Where the setup puts that Node for an installed package, whose own folder may belong to root. */
const packageHome = () => path.join(cacheOfUser(), 'node')

/** Our substitute for the library. Node 26 needs it, and minimal systems lack it. */
const LIBATOMIC_FOLDER = path.join(root, 'scripts', 'libatomic', `${process.platform}-${process.arch}`)

/** @param {string} version such as "20.11.1" */
function isNewEnough(version) {
  return Number(version.split('.')[0]) >= NODE_MIN
}

/** Whether this process can run the sources. The builds of some distributions lack TypeScript. */
function runsSources() {
  if (!isNewEnough(process.versions.node)) return false
  return process.versions.deno !== undefined || Boolean(process.features.typescript)
}

/** The Node to use: the current one if it is fit, else one that was installed for Paceline; undefined if there is neither. */
function findNode() {
  // The current one may be in node_modules, and npm may just have removed it.
  const isUsable = isNewEnough(process.versions.node) && existsSync(process.execPath)
  if (isUsable && runsSources()) return process.execPath
  if (existsSync(LOCAL_NODE)) return realpathSync(LOCAL_NODE)
  // A bundle needs no TypeScript.
  return isUsable ? process.execPath : findNodeBeside() || findNodeOfPackage()
}

/** The Node that the setup has installed for this package and this user. */
function findNodeOfPackage() {
  if (!isInstalled()) return undefined
  try {
    const node = path.join(packageHome(), 'bin', path.basename(LOCAL_NODE))
    return existsSync(node) ? realpathSync(node) : undefined
  } catch {
    // The user has no cache folder. The setup says what to do about that.
    return undefined
  }
}

/** The npm package `node` in a project that has installed Paceline. */
function findNodeBeside() {
  const home = path.resolve(root, '..', 'node')
  const [manifest, node] = [path.join(home, 'package.json'), path.join(home, 'bin', path.basename(LOCAL_NODE))]
  if (path.basename(path.dirname(root)) !== 'node_modules' || !existsSync(manifest) || !existsSync(node))
    return undefined
  return isNewEnough(JSON.parse(readFileSync(manifest, 'utf8')).version) ? node : undefined
}

/** The flags that Node needs under `ulimit -v`. With them, each memory of WebAssembly reserves 256 MiB of address space instead of 8 GiB. */
function flagsForLimits() {
  if (process.platform !== 'linux' || process.versions.deno !== undefined || !existsSync('/proc/self/limits')) return []
  const isLimited = /address space +\d/.test(readFileSync('/proc/self/limits', 'utf8'))
  return isLimited ? ['--disable-wasm-trap-handler', '--wasm-max-mem-pages=4096'] : []
}

/** The variables with which `node` starts here. Each start checks that, because machines may share a clone. */
function environmentFor(node) {
  const { env } = process
  if (node === process.execPath) return env

  const { stderr } = spawnSync(node, ['--version'], { encoding: 'utf8' })
  if (!String(stderr).includes('libatomic.so')) return env
  return { ...env, LD_LIBRARY_PATH: [env.LD_LIBRARY_PATH, LIBATOMIC_FOLDER].filter(Boolean).join(':') }
}

/** Runs a command and shows its output. Throws if it fails. */
function run(command, args, { cwd = root, env = process.env } = {}) {
  const result = spawnSync(command, args, { cwd, env, stdio: 'inherit' })
  if (result.error !== undefined) throw result.error
  if (result.status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${result.status || result.signal}`)
}

/**
 * Runs `node ...args` in place of this process, as closely as Node allows: signals are passed on, a stopped launcher
 * stops the program, and a killed one ends it (the program watches the channel). `ignoresCopies`: the program takes a
 * SIGINT that arrives twice for one, so that every one can be passed on.
 */
function become(node, args, { ignoresCopies = false } = {}) {
  const child = spawn(node, args, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...environmentFor(node), PACELINE_STARTER_PID: String(process.pid) },
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGUSR2', 'SIGWINCH']) {
    process.on(signal, () => {
      // A terminal has sent it to the program as well.
      const isCopy = signal === 'SIGINT' && (process.stdin.isTTY || process.stderr.isTTY)
      if (!isCopy || ignoresCopies) child.kill(signal)
    })
  }
  process.on('SIGCONT', () => child.kill('SIGCONT'))
  child.on('error', (error) => {
    process.stderr.write(`Cannot start ${node}: ${error.message}\n`)
    process.exit(1)
  })
  child.on('exit', (code, signal) => {
    if (signal !== null) {
      // The signal must end this process, so nothing may catch it any more.
      process.removeAllListeners(signal)
      process.kill(process.pid, signal)
      setTimeout(() => process.exit(128 + constants.signals[signal]), 1000)
    } else process.exit(code)
  })
}

module.exports = {
  become,
  cacheFolder,
  cacheOfUser,
  environmentFor,
  findNode,
  flagsForLimits,
  isInstalled,
  LIBATOMIC_FOLDER,
  LOCAL_HOME,
  LOCAL_NODE,
  packageHome,
  root,
  run,
  runsSources,
}
