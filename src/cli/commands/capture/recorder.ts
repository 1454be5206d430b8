/**
 * Turns the system calls of a program into the rows of its log. It follows the program's threads and descriptors, so that a row can name an
 * open file by a handle. Only files in the captured folder get rows.
 *
 * The arguments of a call are strace's texts, in which a descriptor comes with its path: `3</data/a>`. `numberIn` reads the number, or NaN,
 * and `textIn` the path, or ''. Both also take a missing argument. `syscalls.ts` says at which position each call has which argument.
 */

import path from 'node:path'
import type { CapturedCall, CapturedRow, Unseen } from '../../../work/kinds/replay/captured-rows.ts'
import { detailsOf, lockOf, numberIn, textIn, waysOfOpen } from './arguments.ts'
import type { CapturedFolder } from './folder.ts'
import { type Delay, type OwnTime, Stopwatch } from './stopwatch.ts'
import { type Name, SYSCALLS, type Syscall } from './syscalls.ts'
import { type OpenFile, Thread } from './threads.ts'
import type { TracedCall } from './trace-lines.ts'

/** A call that fails with one of these has looked up its name. Others have hardly reached the storage. */
const LOOKUP_ERRORS = ['ENOENT', 'EEXIST', 'ENOTDIR', 'ENOTEMPTY', 'EISDIR', 'EINVAL', 'ELOOP']
/** A read that asks for more only gets a row for what it has got. */
const ASKED_BYTES_MAX = 64 * 2 ** 20
/** So many ended threads are kept for a parent that may still wait for them. */
const ENDED_MAX = 10_000
/** The position of an argument that a call doesn't have. `args[NO_ARGUMENT]` is undefined. */
const NO_ARGUMENT = -1
const NO_TIME: OwnTime = { us: 0, doubtUs: 0 }

type Row = Omit<CapturedCall, 'thread' | 'pause' | 'took' | 'doubt' | 'after'>
type Of<Is extends Syscall['is']> = Extract<Syscall, { is: Is }>

/** Hears the calls of all threads, in the order in which they have ended. */
export class Recorder {
  /** The rows of calls so far. */
  count = 0
  /** The kinds of I/O that the program has used, and that strace can't see. */
  readonly unseen = new Set<Unseen>()
  /** The process that strace has started. */
  firstPid: number | null = null
  readonly #folder: CapturedFolder
  readonly #delay: Delay
  readonly #write: (row: CapturedRow) => void
  readonly #threads = new Map<number, Thread>()
  readonly #ended = new Map<number, Thread>()
  /** By pid: the calls of a child that came before the end of its parent's fork. They are recorded after that fork. */
  readonly #early = new Map<number, TracedCall[]>()
  #threadCount = 0
  #handleCount = 0
  /**
   * The call that is being recorded. Its time counts once: its first row takes `took`, and leaves NO_TIME. What no row has taken becomes a
   * part of the thread's pause before its next row.
   */
  #current!: { readonly thread: Thread; took: OwnTime }

  constructor(folder: CapturedFolder, delay: Delay, write: (row: CapturedRow) => void) {
    this.#folder = folder
    this.#delay = delay
    this.#write = write
  }

  add(call: TracedCall): void {
    const { pid } = call
    if (this.firstPid === null) {
      this.firstPid = pid
      const descriptors = { threads: 0, files: new Map() }
      const stopwatch = new Stopwatch(this.#delay)
      this.#threads.set(pid, new Thread(this.#threadCount++, descriptors, { path: process.cwd() }, stopwatch))
    }
    const thread = this.#threads.get(pid)
    if (thread === undefined) {
      this.#early.getOrInsert(pid, []).push(call)
      return
    }

    const { before, within } = thread.stopwatch.measure(call)
    thread.pause(before)
    this.#current = { thread, took: within }
    if (call.name === 'exit') this.#exit(pid)
    else if (Object.hasOwn(SYSCALLS, call.name)) this.#record(call, SYSCALLS[call.name] as Syscall)
    thread.pause(this.#current.took)

    if (SYSCALLS[call.name]?.is !== 'fork') return
    const early = this.#early.get(call.result) ?? []
    this.#early.delete(call.result)
    for (const one of early) this.add(one)
  }

  #record(call: TracedCall, syscall: Syscall): void {
    const { args, result, detail } = call
    if (result < 0) {
      if ('name' in syscall && LOOKUP_ERRORS.includes(detail)) this.#lookUp(this.#nameIn(call, syscall.name))
      return
    }

    const { thread } = this.#current
    switch (syscall.is) {
      case 'open':
        return this.#open(call)
      case 'transfer':
        return this.#transfer(call, syscall)
      case 'copy':
        return this.#copy(call, syscall)
      case 'plain':
        return this.#plain(call, syscall)
      case 'close':
        return this.#close(numberIn(args[0]))
      case 'close range':
        return this.#closeRange(call)
      case 'duplicate':
        return this.#duplicate(call)
      case 'control':
        return args[1]?.startsWith('F_DUPFD') ? this.#duplicate(call) : this.#lock(call)
      case 'seek':
        return this.#seek(call)
      case 'fork':
        return void this.#threads.set(result, thread.fork(this.#threadCount++, args.join(), call.startUs))
      case 'wait':
        return this.#wait(call)
      case 'change folder':
        thread.folder.path = path.resolve(thread.folder.path, textIn(args[0]))
        return
      case 'map':
        // The fifth argument of mmap is the descriptor.
        return this.#folder.nameOfReal(textIn(args[4])) === null ? undefined : this.#noteUnseen('mmap')
      default:
        return this.#noteUnseen(syscall.is)
    }
  }

  /** Writes a row of the current call, after `had` rows that say what existed at the start: at its names, and `depth` levels below. */
  #row(row: Row, depth = 0): void {
    const current = this.#current
    for (const name of [row.file, row.to]) {
      if (name !== undefined) for (const had of this.#folder.had(name, depth)) this.#write(had)
    }

    const { op, ...rest } = row
    const times = current.thread.timesOfRow(this.count++, current.took)
    this.#write({ op, thread: current.thread.number, ...times, ...rest })
    current.took = NO_TIME
  }

  #noteUnseen(what: Unseen): void {
    if (!this.unseen.has(what)) this.#write({ op: 'unseen', what })
    this.unseen.add(what)
  }

  #lookUp(file: string | null): void {
    if (file !== null) this.#row({ op: 'stat', file, how: ['may-fail'] })
  }

  /** Returns the name of a path below the folder. Null if it is elsewhere, or if the call names an open file. */
  #nameIn({ args }: TracedCall, { at = NO_ARGUMENT, path: position = NO_ARGUMENT }: Name): string | null {
    const typed = textIn(args[position])
    return typed === ''
      ? null
      : this.#folder.nameOf(path.resolve(textIn(args[at]) || this.#current.thread.folder.path, typed))
  }

  #open(call: TracedCall): void {
    this.#close(call.result)
    // strace gives the real path of the new descriptor, without links.
    const file = this.#folder.nameOfReal(textIn(call.detail))
    if (file === null) return

    const { how, appends } = waysOfOpen(call)
    // A file of O_TMPFILE has no name, so its row names its folder.
    const name = how.includes('unnamed') ? file.replace(/\/?[^/]*$/, '') : file
    this.#opened(call.result, name, how, appends)
  }

  #opened(descriptor: number, file: string, how: CapturedCall['how'], appends: boolean): OpenFile {
    const open = { handle: this.#handleCount++, descriptors: 1, position: 0, appends }
    this.#current.thread.descriptors.files.set(descriptor, open)
    this.#row({ op: 'open', file, handle: open.handle, ...(how && { how }) })
    return open
  }

  /** Returns the file of a descriptor if it is in the folder. One that the program has inherited gets an open first. */
  #fileOf(argument = ''): OpenFile | undefined {
    const descriptor = numberIn(argument)
    const file = this.#folder.nameOfReal(textIn(argument))
    // The number may have gone to a pipe or a socket since, whose calls aren't followed.
    if (file === null) return void this.#close(descriptor)

    const known = this.#current.thread.descriptors.files.get(descriptor)
    if (known !== undefined || argument.endsWith('(deleted)')) return known
    return this.#opened(descriptor, file, ['read', 'write'], true)
  }

  #close(descriptor: number): void {
    const { files } = this.#current.thread.descriptors
    const open = files.get(descriptor)
    files.delete(descriptor)
    if (open !== undefined && --open.descriptors === 0) this.#row({ op: 'close', handle: open.handle })
  }

  #closeRange({ args }: TracedCall): void {
    if (args[2]?.includes('CLOEXEC')) return
    const [first, last] = [numberIn(args[0]), numberIn(args[1]) || Number.POSITIVE_INFINITY]
    for (const one of [...this.#current.thread.descriptors.files.keys()])
      if (first <= one && one <= last) this.#close(one)
  }

  #duplicate({ args, result }: TracedCall): void {
    const open = this.#fileOf(args[0])
    if (result === numberIn(args[0])) return

    if (open !== undefined) open.descriptors++
    this.#close(result)
    if (open !== undefined) this.#current.thread.descriptors.files.set(result, open)
  }

  #seek({ args, result }: TracedCall): void {
    const open = this.#fileOf(args[0])
    if (open !== undefined) open.position = result
  }

  #lock(call: TracedCall): void {
    const lock = lockOf(call)
    const open = lock === null ? undefined : this.#fileOf(call.args[0])
    if (open === undefined) return

    // The time in which it has waited for another process isn't the storage's.
    const mayHaveWaited = /SETLKW|^LOCK_(EX|SH)$/.test(call.args[1] ?? '')
    if (mayHaveWaited) this.#current.took = NO_TIME
    this.#row({ op: 'lock', handle: open.handle, ...lock })
  }

  #transfer({ args, result }: TracedCall, { op, offset = NO_ARGUMENT, asked = NO_ARGUMENT }: Of<'transfer'>): void {
    this.#move(op, args[0], numberIn(args[offset]), result, numberIn(args[asked]))
  }

  #copy({ args, result }: TracedCall, { from, into }: Of<'copy'>): void {
    const [source, sourceOffset] = from
    const [target, targetOffset = NO_ARGUMENT] = into
    this.#move('read', args[source], numberIn(args[sourceOffset]), result)
    if (result > 0) this.#move('write', args[target], numberIn(args[targetOffset]), result)
  }

  /** Writes the row of a read or a write. `given`: its offset. With NaN or -1, the call uses and advances the file's position. */
  #move(op: 'read' | 'write', argument: string | undefined, given: number, bytes: number, asked = 0): void {
    const open = this.#fileOf(argument)
    if (open === undefined) return

    const hasOffset = given >= 0
    const offset = hasOffset ? given : open.position
    if (!hasOffset) open.position += bytes
    const place = op === 'write' && open.appends ? {} : { offset }
    const more = asked > bytes && asked <= ASKED_BYTES_MAX ? { asked } : {}
    this.#row({ op, handle: open.handle, ...place, bytes, ...more })
  }

  /** Records a call that moves no data, such as stat, sync or rename. It works on an open file, on one name, or on two names. */
  #plain(call: TracedCall, { op, name, to }: Of<'plain'>): void {
    const { args } = call
    const isOfOpenFile = to === undefined && textIn(args[name.path ?? NO_ARGUMENT]) === ''
    if (isOfOpenFile) {
      const open = this.#fileOf(args[name.at ?? NO_ARGUMENT])
      if (open === undefined) return

      const listed = op === 'list' ? this.#folder.nameOfReal(textIn(args[0])) : null
      if (listed !== null) for (const had of this.#folder.had(listed, 1)) this.#write(had)
      return this.#row({ op, handle: open.handle, ...detailsOf(call) })
    }

    const file = this.#nameIn(call, name)
    if (to !== undefined) return this.#giveName(op, file, this.#nameIn(call, to))
    if (file !== null) this.#row({ op: args.includes('AT_REMOVEDIR') ? 'rmdir' : op, file, ...detailsOf(call) })
  }

  /** Records a rename or a link. A name outside the folder is replaced by one inside, so that the file still comes or goes in a replay. */
  #giveName(op: CapturedCall['op'], file: string | null, to: string | null): void {
    if (file === null && to === null) return

    const outside = `.outside-${this.count}`
    this.#row({ op, file: file ?? outside, to: to ?? outside }, Number.POSITIVE_INFINITY)
  }

  /** Makes the thread's next row follow the child that it has waited for. The time of the wait is then no pause of its own. */
  #wait({ args, result }: TracedCall): void {
    // wait4 returns the child's pid. waitid returns 0, and has the pid in an argument.
    const pid = result || Number(/si_pid=(\d+)/.exec(args.join())?.[1])
    const child = this.#ended.get(pid)
    this.#ended.delete(pid)
    if (child !== undefined && this.#current.thread.follow(child)) this.#current.took = NO_TIME
  }

  #exit(pid: number): void {
    const { thread } = this.#current
    const { descriptors } = thread
    if (--descriptors.threads === 0) for (const one of [...descriptors.files.keys()]) this.#close(one)

    this.#threads.delete(pid)
    this.#ended.set(pid, thread)
    if (this.#ended.size > ENDED_MAX) this.#ended.delete(this.#ended.keys().next().value ?? 0)
  }
}
