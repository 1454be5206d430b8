/** One thread's calls on files. `root` is the stage's folder. An error that a call throws makes it `unknown`. */

import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { workerData } from 'node:worker_threads'
import { codeOf, describeReason, IoError, orElse } from '../../../../shared/io-errors.ts'
import { resolvePath } from '../../../../shared/system/paths.ts'
import { asFolder } from '../../../../shared/uri.ts'
import type { Containment } from '../../../../work/types.ts'
import { blockUntilPermitted, type Permit } from '../../../engine/targets/permit.ts'
import { inFolder, namesIn, openFile, serve, tellProgress, withFile } from '../../../stores/file-thread.ts'
import { Folders } from '../../../stores/folders.ts'
import { now } from '../../../system/clock.ts'
import { checkAllowed } from '../../../system/containment.ts'
import { moduleAdvice, native } from '../../../system/native.ts'
import { systemError } from '../../../system/system-error.ts'
import { DONE, isKept, type LockKind, type Outcome, unknown } from './access.ts'

export type FileCalls = typeof calls

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL, O_TRUNC, O_APPEND } = fs.constants
const NOT_OFFERED = ['ENOSYS', 'ENOTSUP', 'ENOTSUPP']
/** What the holder of a lock writes. A range lock covers exactly these bytes. */
const PROOF = 'paceline'
/** On Deno, the clock of a thread may differ from that of the main thread. */
const WAIT_MS_MAX = 10
/** A file stays open after its appends for this multiple of the time that they took, and at most this long. */
const OPEN_FACTOR = 5
const OPEN_MS_MAX = 200
const READ_BYTES_MAX = 64 * 2 ** 20

const containment = workerData.settings as Containment
const folders = new Folders(containment, 4)
const chunk = Buffer.alloc(256 * 1024)
/** By a number that is never used again, unlike a descriptor. `bytes`: 0 for flock. */
const locks = new Map<number, { readonly fd: number; readonly bytes: number }>()
let lockCount = 0
const never = new Int32Array(new SharedArrayBuffer(4))

/** `action` gets the path of `name` through its open folder. The path there leads through `root`, so it can't end in an empty mount point. */
function at<Value>(root: string, name: string, action: (file: string) => Outcome<Value>): Outcome<Value> {
  const cut = name.lastIndexOf('/') + 1
  try {
    return inFolder(folders, root, ({ prefix }) =>
      cut === 0
        ? action(prefix + name)
        : inFolder(folders, prefix + name.slice(0, cut), (held) => action(held.prefix + name.slice(cut))),
    )
  } catch (error) {
    if (NOT_OFFERED.includes(codeOf(error))) return { is: 'refused', reason: describeReason(error) }
    if (codeOf(error) !== 'NOT_REACHABLE') throw error
    return unknown(`the folder ${root}${name.slice(0, cut)} is missing: is its file system mounted?`)
  }
}

/** Only ENOENT of the `first` step says that the name is missing. Later, it may come from a server that has dropped an open file. */
function ifThere<Found, Value>(
  root: string,
  name: string,
  first: (file: string) => Found,
  then: (found: Found) => Outcome<Value>,
): Outcome<Value> {
  return at(root, name, (file) => {
    let found: Found
    try {
      found = first(file)
    } catch (error) {
      if (codeOf(error) !== 'ENOENT') throw error
      // If the folder has gone meanwhile, this throws.
      fs.statSync(root)
      return { is: 'missing' }
    }
    return then(found)
  })
}

/** A close that fails makes the call fail: network file systems send the data then. */
function using<Value>(root: string, name: string, flags: number, action: (fd: number) => Value): Outcome<Value> {
  const use = (fd: number): Outcome<Value> => {
    try {
      return { is: 'done', value: action(fd) }
    } finally {
      fs.closeSync(fd)
    }
  }
  return ifThere(root, name, (file) => openFile(file, flags), use)
}

/** `lost` if `make` finds that the name exists. */
function race<Value>(root: string, name: string, make: (file: string) => Value): Outcome<Value> {
  return at<Value>(root, name, (file) => {
    try {
      return { is: 'done', value: make(file) }
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return { is: 'lost' }
      throw error
    }
  })
}

/** One system call, because a second one could let another agent's bytes in between. */
function writeWhole(fd: number, text: string, position: number | null = null): null {
  const written = fs.writeSync(fd, Buffer.from(text, 'latin1'), 0, text.length, position)
  if (written < text.length) throw new IoError('TRUNCATED', `only ${written} of ${text.length} bytes were written`)
  return null
}

function create(file: string, contents: string): { readonly isWritten: boolean } {
  const fd = openFile(file, O_WRONLY | O_CREAT | O_EXCL)
  const isWhole = orElse(() => writeWhole(fd, contents), false) !== false
  const isClosed = orElse(() => fs.closeSync(fd), false) !== false
  return { isWritten: isWhole && isClosed }
}

function write(file: string, contents: string): Outcome {
  withFile(file, O_WRONLY | O_CREAT | O_TRUNC, (fd) => writeWhole(fd, contents))
  return DONE
}

function replace(file: string, contents: string): Outcome {
  const fresh = `${file}.${randomBytes(8).toString('hex')}`
  write(fresh, contents)
  fs.renameSync(fresh, file)
  return DONE
}

/**
 * Keeps the file open for a while, as a program keeps its log: a network client sends the records at the close, and only a rival that
 * opens before then shows a loss. The time follows the speed of the storage, so that fast storage still plays many rounds.
 */
function append(root: string, name: string, records: readonly string[]): Outcome {
  const began = now()
  return using(root, name, O_WRONLY | O_APPEND, (fd) => {
    for (const record of records) writeWhole(fd, record)
    if (records.length > 1) Atomics.wait(never, 0, 0, Math.min(OPEN_MS_MAX, OPEN_FACTOR * (now() - began)))
    return null
  })
}

/** Doesn't ask for the size, which may come from a cache. */
function readAll(fd: number): { readonly contents: string; readonly version: string } {
  let contents = ''
  for (let got = -1; got !== 0; contents += chunk.toString('latin1', 0, got)) {
    if (contents.length > READ_BYTES_MAX)
      throw new IoError('CORRUPT', 'the file is far longer than all that was written')
    got = fs.readSync(fd, chunk, 0, chunk.length, contents.length)
  }
  return { contents, version: '' }
}

function lock(root: string, name: string, kind: LockKind): Outcome<number> {
  const library = native()
  if (library === null) return { is: 'refused', reason: `locks need Paceline's C module: ${moduleAdvice()}` }
  const bytes = kind === 'flock' ? 0 : PROOF.length
  const take = (fd: number): Outcome<number> => {
    const errno = library.lock(fd, 1, bytes)
    if (errno === 0) {
      locks.set(++lockCount, { fd, bytes })
      return { is: 'done', value: lockCount }
    }
    orElse(() => fs.closeSync(fd), null)
    const error = systemError(errno, kind === 'flock' ? 'flock' : 'fcntl', '')
    const code = codeOf(error)
    // POSIX allows both codes for a range lock, and an SMB mount turns flock into one.
    if (code === 'EAGAIN' || code === 'EACCES') return { is: 'lost' }
    if (code === 'ENOLCK' || code === 'EINVAL') return { is: 'refused', reason: `the file system answered ${code}` }
    throw error
  }
  return ifThere(root, name, (file) => openFile(file, O_RDWR), take)
}

/** The sync brings the write to the server, which refuses it if the lease has expired. */
function writeLocked(_root: string, id: number): Outcome {
  const held = locks.get(id)
  if (held === undefined) return unknown('the lock was released before')
  writeWhole(held.fd, PROOF, 0)
  fs.fsyncSync(held.fd)
  return DONE
}

function release(_root: string, id: number): Outcome {
  const held = locks.get(id)
  if (held === undefined) return DONE
  locks.delete(id)
  // After a close alone, FUSE tells the server later, and a child process between fork and exec keeps the lock.
  const errno = native()?.lock(held.fd, 0, held.bytes) ?? 0
  fs.closeSync(held.fd)
  if (errno !== 0) throw systemError(errno, 'unlock', '')
  return DONE
}

/** Like `rm -rf`, it goes on after an error, and throws the first one at the end. Returns the number of removed files. */
function removeTree(root: string, except: ReadonlySet<string>, permit: Permit | undefined): number {
  const failures: unknown[] = []
  let count = 0
  const attempt = (action: () => void): void => {
    try {
      action()
    } catch (error) {
      // Another agent may remove the same names.
      if (!['ENOENT', 'ESTALE', 'NOT_REACHABLE'].includes(codeOf(error))) failures.push(error)
    }
  }
  const removeEntry = (file: string, name: string): void => {
    blockUntilPermitted(permit)
    tellProgress()
    if (fs.lstatSync(file).isDirectory()) removeFolder(`${name}/`)
    else {
      fs.unlinkSync(file)
      count++
    }
  }
  const removeFolder = (folder: string): void => {
    inFolder(folders, root + folder, ({ prefix }) => {
      const entries = namesIn({ prefix }).filter((entry) => !isKept(folder + entry, except))
      for (const entry of entries) attempt(() => removeEntry(prefix + entry, folder + entry))
    })
    blockUntilPermitted(permit)
    try {
      fs.rmdirSync(root + folder)
    } catch (error) {
      if (codeOf(error) !== 'ENOTEMPTY' || ![...except].some((name) => name.startsWith(folder))) throw error
    }
  }
  attempt(() => removeFolder(''))
  if (failures.length > 0) throw failures[0]
  return count
}

/** A call that begins at a moment, and says when it really ran: calls that only meet in the queue of a thread don't contend. */
function timed<Args extends unknown[], Value>(call: (root: string, ...args: Args) => Outcome<Value>) {
  return (root: string, moment: number, ...args: Args): Outcome<Value> => {
    if (moment > now()) Atomics.wait(never, 0, 0, Math.min(WAIT_MS_MAX, moment - now()))
    const began = now()
    return { ...call(root, ...args), span: [began, now()] }
  }
}

const calls = {
  resolve(folder: string): string {
    checkAllowed(`file://${folder}`, containment)
    return resolvePath(folder)
  },
  makeFolder(root: string, name: string): Outcome {
    const make = (): Outcome => inFolder(folders, asFolder(root + name), () => DONE, true)
    // Without the stage's folder, the file system may be unmounted, and nothing may be written in its place.
    return name === '' ? make() : inFolder(folders, root, make)
  },
  create: timed((root: string, name: string, contents: string) => race(root, name, (file) => create(file, contents))),
  createFolder: timed((root: string, name: string) =>
    race(root, name, (file) => {
      fs.mkdirSync(file)
      return null
    }),
  ),
  write: (root: string, name: string, contents: string) => at(root, name, (file) => write(file, contents)),
  replace: timed((root: string, name: string, contents: string) => at(root, name, (file) => replace(file, contents))),
  append: timed(append),
  read: timed((root: string, name: string) => using(root, name, O_RDONLY, readAll)),
  list: (root: string, name: string) =>
    at(root, name === '' ? '' : asFolder(name), (folder) => ({ is: 'done', value: fs.readdirSync(folder) })),
  remove: (root: string, name: string) => ifThere(root, name, fs.unlinkSync, () => DONE),
  removeFolder: (root: string, name: string) => ifThere(root, name.replace(/\/$/, ''), fs.rmdirSync, () => DONE),
  removeAll(root: string, except: readonly string[], permit?: Permit): Outcome<number> {
    blockUntilPermitted(permit)
    if (fs.lstatSync(root, { throwIfNoEntry: false }) === undefined) return { is: 'missing' }
    return { is: 'done', value: removeTree(root, new Set(except), permit) }
  },
  lock: timed(lock),
  writeLocked,
  release,
  releaseAll(): void {
    for (const id of [...locks.keys()]) orElse(() => release('', id), null)
  },
}

serve(calls)
