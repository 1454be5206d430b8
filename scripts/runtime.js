// Finds a Node that can run the TypeScript sources. This file is plain JavaScript, because old versions of Node run it.
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import module from 'node:module'
import { constants } from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), '..')

/** Inside the project, so that no other user can place code there. */
export const cacheFolder = (project = root) => path.join(project, 'node_modules', '.cache', 'paceline')

/** Oldest Node that runs TypeScript without a flag, and libp2p 3. */
const NODE_MIN = [22, 18]

export const LOCAL_NODE = path.join(
  root,
  'node_modules',
  'node',
  'bin',
  process.platform === 'win32' ? 'node.exe' : 'node',
)

/** @param {string} version such as "20.11.1" */
function isNewEnough(version) {
  const [major, minor] = version.split('.').map(Number)
  return major > NODE_MIN[0] || (major === NODE_MIN[0] && minor >= NODE_MIN[1])
}

/** The Node to use: the current one if it is new enough, else the one in node_modules; undefined if there is neither. */
export function findNode() {
  // The current one may be in node_modules, and npm may just have removed it.
  if (isNewEnough(process.versions.node) && existsSync(process.execPath)) return process.execPath
  return existsSync(LOCAL_NODE) ? LOCAL_NODE : findNodeBeside()
}

/** The npm package `node` in a project that has installed Paceline. */
function findNodeBeside() {
  const home = path.resolve(root, '..', 'node')
  const [manifest, node] = [path.join(home, 'package.json'), path.join(home, 'bin', path.basename(LOCAL_NODE))]
  if (path.basename(path.dirname(root)) !== 'node_modules' || !existsSync(manifest) || !existsSync(node))
    return undefined
  return isNewEnough(JSON.parse(readFileSync(manifest, 'utf8')).version) ? node : undefined
}

/**
 * Caches compiled sources, if this Node can: that saves half the CPU time of a start, and of starting a thread. Has no effect
 * if the folder can't be written.
 */
export function keepCompiled() {
  // Also applies to threads and to peers started by this process.
  process.env.NODE_COMPILE_CACHE ??= cacheFolder()
  module.enableCompileCache?.(process.env.NODE_COMPILE_CACHE)
}

/** Installs the dependencies of a checkout if it has none: npm only links a folder that a project depends on. */
export function setUp() {
  try {
    import.meta.resolve('libp2p')
  } catch {
    // Standard output is for the command itself.
    const { status } = spawnSync(process.execPath, [path.join(root, 'scripts', 'setup.js')], {
      stdio: ['ignore', 2, 2],
    })
    if (status !== 0) process.exit(2)
  }
}

/** Runs a command and shows its output. Throws if it fails. */
export function run(command, args, { cwd = root, env = process.env } = {}) {
  const result = spawnSync(command, args, { cwd, env, stdio: 'inherit' })
  if (result.error !== undefined) throw result.error
  if (result.status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${result.status ?? result.signal}`)
}

/**
 * Runs `node ...args` in place of this process, as closely as Node allows: signals are passed on, a stopped launcher
 * stops the program, and a killed one ends it (the program watches the channel). `ignoresCopies`: the program takes a
 * SIGINT that arrives twice for one, so that every one can be passed on.
 */
export function become(node, args, { ignoresCopies = false } = {}) {
  const child = spawn(node, args, {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, PACELINE_STARTER_PID: String(process.pid) },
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
    } else process.exit(code ?? 1)
  })
}
