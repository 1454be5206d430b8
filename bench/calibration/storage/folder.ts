/** The reference storage as a folder. Each read and write takes its time, and all other calls are answered at once. */

import { constants } from 'node:os'
import { posix } from 'node:path'
import {
  type Answer,
  attributesOut,
  CALL,
  type Call,
  entryOut,
  folderEntry,
  type Inode,
  mountFuse,
  openOut,
  spaceOut,
} from './fuse.ts'
import { OK, type Service } from './service.ts'

const { EIO, ENOENT, ENOSYS, ENOTEMPTY } = constants.errno
const DONE = 0
const EMPTY = Buffer.alloc(0)
/** The bit of `fuse_setattr_in` that says that the size changes. */
const SETS_SIZE = 8

/** Needs root. Returns a function that unmounts. The calling thread must not use the folder synchronously. */
export function mountFolder(service: Service, folder: string): Promise<() => Promise<void>> {
  const files = new Files(service)
  return mountFuse(folder, (call) => files.serve(call))
}

/** Where the name is in the body of a call, in bytes. */
const NAME_AT = new Map<number, number>([
  [CALL.LOOKUP, 0],
  [CALL.UNLINK, 0],
  [CALL.RMDIR, 0],
  [CALL.MKDIR, 8],
  [CALL.RENAME, 8],
  [CALL.CREATE, 16],
])

export class Files {
  readonly #service: Service
  readonly #objects: Map<string, Buffer>
  /** By node. The root is node 1. */
  readonly #paths = ['', '.']
  /** Of all that exists. */
  readonly #nodes = new Map<string, number>()
  /** Contents that belong to one file, so that a write needn't copy them. */
  readonly #unshared = new WeakSet<Buffer>()
  /** Folders that have or had something in them. */
  readonly #parents = new Set<string>()
  /** See remote-folder.ts. */
  readonly #isRemote: boolean

  constructor(service: Service, { isRemote = false } = {}) {
    this.#isRemote = isRemote
    this.#service = service
    this.#objects = service.objects
    for (const key of service.objects.keys()) this.#add(key)
  }

  /** The file or folder that a call is about. */
  pathOf({ code, node, body }: Call): string {
    const nameAt = NAME_AT.get(code)
    return nameAt === undefined ? (this.#paths[node] ?? '') : this.#childOf(node, body.subarray(nameAt))
  }

  #childOf(node: number, name: Buffer): string {
    return posix.join(this.#paths[node] ?? '', name.toString('utf8', 0, name.indexOf(0)))
  }

  serve(call: Call): void {
    const path = this.pathOf(call)
    if (call.code === CALL.READ) this.#read(call, path)
    else if (call.code === CALL.WRITE) this.#write(call, path)
    else call.answer(this.#answerAtOnce(call, path))
  }

  #answerAtOnce({ code, node, body }: Call, path: string): Answer {
    const keepsName = !this.#isRemote || this.#parents.has(path)
    const hasParallelWrites = !this.#isRemote
    switch (code) {
      case CALL.LOOKUP: {
        const found = this.#nodes.get(path)
        return found === undefined ? ENOENT : entryOut(this.#inode(found), keepsName)
      }
      case CALL.GETATTR:
        return attributesOut(this.#inode(node))
      case CALL.SETATTR:
        if ((body.readUInt32LE(0) & SETS_SIZE) !== 0) this.#resize(path, Number(body.readBigUInt64LE(16)))
        return attributesOut(this.#inode(node))
      case CALL.MKDIR:
        return entryOut(this.#add(path), keepsName)
      case CALL.CREATE:
        this.#objects.set(path, EMPTY)
        return Buffer.concat([entryOut(this.#add(path), keepsName), openOut({ hasParallelWrites })])
      case CALL.UNLINK:
        this.#service.note('delete', path)
        return this.#remove(path)
      case CALL.RMDIR:
        return this.#remove(path)
      case CALL.RENAME:
        return this.#rename(path, this.#childOf(Number(body.readBigUInt64LE(0)), body.subarray(body.indexOf(0, 8) + 1)))
      case CALL.OPEN:
        return openOut({ hasParallelWrites })
      case CALL.FSYNC:
        return this.#isRemote ? DONE : ENOSYS
      case CALL.READDIR:
        return this.#list(path, Number(body.readBigUInt64LE(8))).subarray(0, body.readUInt32LE(16))
      case CALL.STATFS:
        return spaceOut()
      default:
        // After this answer, the kernel lets syncs and flushes succeed without asking.
        return ENOSYS
    }
  }

  #read({ arrivedAt, body, thread, answer }: Call, key: string): void {
    const offset = Number(body.readBigUInt64LE(8))
    const part = (this.#objects.get(key) ?? EMPTY).subarray(offset, offset + body.readUInt32LE(16))
    // A get reads once more to find the end of the file.
    if (part.length === 0) return answer(EMPTY)

    const request = { arrivedAt, op: 'get', key, offset, bytes: part.length, via: thread } as const
    this.#service.serve(request, (status) => answer(status === OK ? part : EIO))
  }

  #write({ arrivedAt, body, thread, answer }: Call, key: string): void {
    const offset = Number(body.readBigUInt64LE(8))
    const data = body.subarray(40)

    this.#service.serve({ arrivedAt, op: 'put', key, offset, bytes: data.length, via: thread }, (status) => {
      if (status !== OK) return answer(EIO)
      const size = Math.max(this.#objects.get(key)?.length ?? 0, offset + data.length)
      data.copy(this.#resize(key, size), offset)

      const written = Buffer.alloc(8)
      written.writeUInt32LE(data.length, 0)
      answer(written)
    })
  }

  /** Returns contents that may be changed. */
  #resize(key: string, size: number): Buffer {
    const old = this.#objects.get(key) ?? EMPTY
    if (old.length === size && this.#unshared.has(old)) return old

    const contents = Buffer.alloc(size)
    old.copy(contents)
    this.#unshared.add(contents)
    this.#objects.set(key, contents)
    return contents
  }

  #add(path: string): Inode {
    const parent = posix.dirname(path)
    if (parent !== '.' && !this.#nodes.has(parent)) this.#add(parent)
    this.#parents.add(parent)

    const node = this.#paths.push(path) - 1
    this.#nodes.set(path, node)
    return this.#inode(node)
  }

  #remove(path: string): Answer {
    if (!this.#objects.delete(path) && this.#list(path, 0).length > 0) return ENOTEMPTY
    this.#nodes.delete(path)
    return DONE
  }

  /** Only for files and empty folders. */
  #rename(from: string, to: string): Answer {
    const node = this.#nodes.get(from)
    if (node === undefined) return ENOENT

    const contents = this.#objects.get(from)
    const failure = this.#remove(from)
    if (failure !== DONE) return failure

    this.#paths[node] = to
    this.#nodes.set(to, node)
    if (contents !== undefined) this.#objects.set(to, contents)
    return DONE
  }

  #inode(node: number): Inode {
    return { node, size: this.#objects.get(this.#paths[node] ?? '')?.length ?? null }
  }

  #list(folder: string, afterNode: number): Buffer {
    const inside = [...this.#nodes].filter(([path, node]) => node > afterNode && posix.dirname(path) === folder)
    inside.sort(([, one], [, other]) => one - other)
    return Buffer.concat(inside.map(([path, node]) => folderEntry(this.#inode(node), posix.basename(path))))
  }
}
