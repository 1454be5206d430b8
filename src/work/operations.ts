/** The table of operations. Plans, the engine, logs and results ask it what each one is. Pure. */

/** Samples and perf_log.tsv count reads of data, writes of data, and all other operations together. */
export const GROUPS = ['get', 'put', 'meta'] as const
export type OpGroup = (typeof GROUPS)[number]

/** What an operation does to objects. The inventory has a case for each; add one if none fits, as for a change of sizes. */
export type OpEffect =
  | 'read'
  /** It makes objects under names of the run, which a cleanup deletes. */
  | 'create'
  | 'remove'
  /** It gives an object another name, and its own name back by the end of the stage. */
  | 'rename'
  /** It changes contents, but no size. */
  | 'rewrite'
  /** It changes no name, size or contents. */
  | 'annotate'

export interface OpTraits {
  /** The group in which samples count it. */
  readonly group: OpGroup
  /** What it does to objects. Only an operation that the engine can't perform may say `unknown`. */
  readonly does: OpEffect | 'unknown'
  /** It needs nothing that exists: it makes up names. In a prepared tree, it replaces files instead. */
  readonly makesNames?: true
  /** What it does to an existing object that can't be undone, as in "The workload deletes objects in …". It then needs `--allow`. */
  readonly destroys?: string
  /** The only kind of storage that can do it. Default: both can. */
  readonly needs?: 'files' | 'objects'
  /** Its path names a folder, so prepared objects mean nothing to it. */
  readonly isOnFolders?: true
  /** If its path matches no file, it may stand for folders: see objects/folder-paths.ts. */
  readonly acceptsFolders?: true
  /** It works on one block of a file. */
  readonly isOnBlocks?: true
  /** The operation that creates what this one removes. */
  readonly maker?: 'put' | 'mkdir'
  /** The kind of request that performs it on files: a key of `KIND` in system/queue-layout.ts. */
  readonly request?: string
  /** Its name in operation logs, if that isn't its own name in capitals. */
  readonly logName?: string
  /** A replay repeats it. */
  readonly isReplayed?: true
  /** The engine only performs it for a captured log, so a workload can't name it. */
  readonly isOnlyCaptured?: true
  /** Whether fio reports it. `only`: the engine can't perform it, so a workload can't name it. */
  readonly fio?: 'too' | 'only'
  /** A custom command may report it. */
  readonly isReported?: true
  /** It completes the writes before it, so totals of all operations leave it out. */
  readonly isPartOfWrites?: true
}

const common = { isReported: true, isReplayed: true } as const
const onObjects = { group: 'meta', needs: 'objects', isReported: true } as const
const onBlocks = { isOnBlocks: true, fio: 'too', isReported: true } as const
const onFiles = { group: 'meta', needs: 'files' } as const
const captured = { ...onFiles, isOnlyCaptured: true } as const
const ofFioToo = { ...captured, fio: 'too', isReported: true } as const

/** In the order in which results list them. */
const TABLE = {
  get: { ...common, group: 'get', does: 'read', request: 'GET' },
  put: { ...common, group: 'put', does: 'create', makesNames: true, request: 'PUT', fio: 'too' },
  stat: { ...common, group: 'meta', does: 'read', request: 'STAT', logName: 'HEAD', fio: 'too', acceptsFolders: true },
  list: { ...common, group: 'meta', does: 'read', request: 'LIST', isOnFolders: true },
  delete: {
    ...common,
    group: 'meta',
    does: 'remove',
    destroys: 'deletes',
    request: 'REMOVE',
    maker: 'put',
    fio: 'too',
  },
  copy: { ...onObjects, does: 'create' },
  tag: { ...onObjects, does: 'annotate', destroys: 'replaces the tags of' },
  versions: { ...onObjects, does: 'read', isOnFolders: true },
  // Lanes perform it as a get with a range.
  read: { ...onBlocks, group: 'get', does: 'read' },
  write: {
    ...onBlocks,
    group: 'put',
    does: 'rewrite',
    destroys: 'overwrites blocks of',
    needs: 'files',
    request: 'WRITE',
  },
  trim: { group: 'meta', does: 'unknown', fio: 'only', isReported: true },
  sync: { ...ofFioToo, does: 'read', isPartOfWrites: true },
  mkdir: { ...onFiles, does: 'create', makesNames: true, request: 'MKDIR', isOnFolders: true, fio: 'too' },
  // It only removes empty folders that a mkdir of the same run has made.
  rmdir: { ...onFiles, does: 'remove', request: 'RMDIR', isOnFolders: true, maker: 'mkdir', fio: 'too' },
  rename: { ...onFiles, does: 'rename', destroys: 'renames', request: 'RENAME', acceptsFolders: true },
  setattr: { ...onFiles, does: 'annotate', destroys: 'changes the times of', request: 'SETATTR' },
  truncate: { ...ofFioToo, does: 'rewrite' },
  allocate: { ...ofFioToo, does: 'rewrite' },
  open: { ...captured, does: 'read' },
  close: { ...captured, does: 'read' },
  lock: { ...captured, does: 'read' },
  link: { ...captured, does: 'create' },
} as const satisfies Readonly<Record<string, OpTraits>>

type Table = typeof TABLE

/** Operations in results: those of the engine, and those of programs such as fio. */
export type MeasuredOp = keyof Table
/** Operations that the engine performs. */
export type OpName = { [Op in MeasuredOp]: Table[Op] extends { fio: 'only' } ? never : Op }[MeasuredOp]
type RequestKind = Extract<Table[MeasuredOp], { request: string }>['request']

export const OPERATIONS: Readonly<Record<MeasuredOp, OpTraits & { readonly request?: RequestKind }>> = TABLE

export const MEASURED_OPS = Object.keys(TABLE) as readonly MeasuredOp[]

/** Shared memory names an operation by its position in this list. */
export const OPS = MEASURED_OPS.filter((op) => OPERATIONS[op].fio !== 'only') as readonly OpName[]
/** Those that a workload can name. */
export const WORKLOAD_OPS = OPS.filter((op) => OPERATIONS[op].isOnlyCaptured !== true)
const WRITING = OPS.map((op) => OPERATIONS[op].does !== 'read')

/** Looks up an operation by a name that was read from results. Undefined for an operation of a later release. */
export function traitsOf(op: string): OpTraits | undefined {
  return Object.hasOwn(TABLE, op) ? OPERATIONS[op as MeasuredOp] : undefined
}

/** `get` if it reads data, `put` if it writes data, and otherwise undefined. */
export function transferOf(op: string): 'get' | 'put' | undefined {
  const group = traitsOf(op)?.group
  return group === 'meta' ? undefined : group
}

/** Returns what an entry's operation does to objects. This doesn't compile if an operation of the engine has an unknown effect. */
export function effectOf({ op }: { readonly op: OpName }): OpEffect {
  return TABLE[op].does
}

/** Tells whether an entry's operation works on existing objects or folders, and leaves them different. */
export function changesExisting(entry: { readonly op: OpName }): boolean {
  return effectOf(entry) !== 'read' && effectOf(entry) !== 'create'
}

/** Tells whether an operation reads or writes data, unlike a metadata operation or a copy within the storage. */
export function movesData(op: OpName): boolean {
  return OPERATIONS[op].group !== 'meta'
}

/** Tells whether the totals of all operations include this operation. A sync is left out, as a part of the writes before it. */
export function countsInTotals(op: string): boolean {
  return traitsOf(op)?.isPartOfWrites !== true
}

/** Returns an operation's name in operation logs, such as `GET`, or `HEAD` for a stat. */
export function logNameOf(op: OpName): string {
  return OPERATIONS[op].logName ?? op.toUpperCase()
}

/** Tells whether an operation is a listing, whose answer is a number of names: `list` or `versions`. */
export function listsNames(op: string): boolean {
  return op === 'list' || op === 'versions'
}

/** Whether an operation of a log (an index in OPS) changes its object. */
export function isWriting(op: number): boolean {
  return WRITING[op] === true
}
