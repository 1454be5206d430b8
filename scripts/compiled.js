// Runs the bundle with V8's cached code. Node's own cache doesn't contain functions that are compiled when they are first
// called, which takes half the CPU time of a start and of meeting the first peers.
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import module from 'node:module'
import path from 'node:path'
import vm from 'node:vm'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'

const THREAD_KEEPS_MS = 100

/** If set, the process saves its compiled functions; see scripts/setup.cjs. */
export const KEEP_VARIABLE = 'PACELINE_KEEP_COMPILED'

/** The name under which a process hands its settings to its threads. */
const SETTINGS = 'paceline-compiled'

/** Only these commands call enough functions for their compiled code to be worth keeping. */
const KEEPING = ['run', 'load', 'node']

/** Runs the command line with the bundle `main`. See `runCompiled` for `cache`. `mayKeep`: false if nothing may be saved. */
export function runCommand(main, cache, mayKeep = true) {
  const command = process.argv[2]
  const role = command === 'node' ? 'agent' : 'command'
  runCompiled(main, { cache, role, keepsMissing: mayKeep && KEEPING.includes(command) })
}

/**
 * Runs `main` and the CommonJS files beside it that it requires. A thread has the settings of its process:
 * - `keepsMissing`: saves the code of files that have none yet.
 * - `cache`: a folder for that code, if the folder of `main` must stay as it is. Null: the code lies beside each file.
 * - `role`: agents and commands call different functions of the same files, so each role has code of its own.
 */
export function runCompiled(main, settings = getEnvironmentData(SETTINGS) ?? {}) {
  setEnvironmentData(SETTINGS, settings)
  const { keepsMissing = false, cache = null, role = 'command' } = settings
  const keepsAll = process.env[KEEP_VARIABLE] !== undefined
  const folder = path.dirname(main)
  const requireBuiltin = module.createRequire(main)
  const loaded = new Map()
  const all = []

  const load = (name) => {
    if (!name.startsWith('./')) return requireBuiltin(name)
    const file = path.join(folder, name)
    const known = loaded.get(file)
    if (known !== undefined) return known.exports

    const own = { exports: {} }
    loaded.set(file, own)
    const compiled = compile(file, codeFileOf(file, cache, role))
    all.push(compiled)
    // A thread that serves calls stays in its file until it is terminated.
    if (keepsAll && !isMainThread) keep(compiled)
    compiled.script.runInThisContext()(own.exports, load, own, folder)
    // A thread has no end at which it could do this, and later it may be measuring.
    if (keepsMissing && !isMainThread) keepIfMissing(compiled)
    return own.exports
  }

  if (keepsAll) {
    const keepAll = () => all.forEach(keep)
    // A terminated thread doesn't emit this event.
    if (isMainThread) process.on('exit', keepAll)
    else setInterval(keepAll, THREAD_KEEPS_MS).unref()
  } else if (keepsMissing && isMainThread) process.on('exit', (code) => code === 0 && all.forEach(keepIfMissing))
  load(`./${path.basename(main)}`)
}

function compile(file, codeFile) {
  const cachedData = readIfThere(codeFile)
  const script = new vm.Script(wrapped(file), {
    filename: file,
    cachedData,
    importModuleDynamically: vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
  })
  return { script, codeFile, wasMissing: cachedData === undefined }
}

/** Wraps the file in a function without moving its lines. The bundle is ASCII, so it needs no decoding. */
function wrapped(file) {
  const [before, after] = ['(function (exports, require, module, __dirname) { ', '\n})']
  const fd = openSync(file)
  try {
    const { size } = fstatSync(fd)
    const text = Buffer.allocUnsafeSlow(before.length + size + after.length)
    text.write(before, 'latin1')
    readSync(fd, text, before.length, size, 0)
    text.write(after, before.length + size, 'latin1')
    return text.latin1Slice()
  } finally {
    closeSync(fd)
  }
}

/** Whether a process has saved compiled code. */
export const isKept = (main) =>
  readdirSync(path.dirname(main)).some((name) => name.startsWith(`${path.basename(main)}.`))

/** One per version of V8. If V8 rejects it, because of other flags, it compiles as usual. */
function codeFileOf(file, cache, role) {
  // V8 only compares the length of the source, and an update of the package leaves this folder as it is.
  const name = cache === null ? file : path.join(cache, `${path.basename(file)}.${statSync(file).ctimeMs}`)
  return `${name}.${role}.${process.versions.v8}-${process.arch}`
}

function readIfThere(file) {
  try {
    return readFileSync(file)
  } catch {
    return undefined
  }
}

function keepIfMissing(compiled) {
  if (!compiled.wasMissing) return
  try {
    accessSync(path.dirname(compiled.codeFile), constants.W_OK)
    if (!existsSync(compiled.codeFile)) keep(compiled)
  } catch {
    // The folder belongs to another user, or the disk is full: each start compiles.
  }
}

/** Keeps the largest one: it comes from the process that has called most functions. */
function keep({ script, codeFile }) {
  const data = script.createCachedData()
  if (data.length <= (statSync(codeFile, { throwIfNoEntry: false })?.size ?? 0)) return

  // V8 trusts this file. Hosts may share its folder, and may lose their power in a test.
  const draft = `${codeFile}.${crypto.randomUUID()}`
  try {
    writeFileSync(draft, data, { flush: true })
    renameSync(draft, codeFile)
  } finally {
    rmSync(draft, { force: true })
  }
}
