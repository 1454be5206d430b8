/** fio's engines that transfer no data. fio reports their work as reads or writes of `bs` bytes. Pure. */

import type { MeasuredOp } from '../../operations.ts'

interface DatalessEngine {
  /** What it does instead of a read or write. */
  readonly op?: MeasuredOp
  /** It does one operation for each file or folder, however many blocks fio counts for that. */
  readonly on?: 'files' | 'folders'
  readonly does?: 'create' | 'delete'
  /** It only spins or runs a program, which fio counts as reads. */
  readonly hasNoOps?: true
}

const ENGINES: ReadonlyMap<string, DatalessEngine> = new Map<string, DatalessEngine>([
  ['filecreate', { op: 'put', on: 'files', does: 'create' }],
  ['filestat', { op: 'stat', on: 'files' }],
  ['filedelete', { op: 'delete', on: 'files', does: 'delete' }],
  ['dircreate', { op: 'mkdir', on: 'folders', does: 'create' }],
  ['dirstat', { op: 'stat', on: 'folders' }],
  ['dirdelete', { op: 'rmdir', on: 'folders', does: 'delete' }],
  ['ftruncate', { op: 'truncate' }],
  ['falloc', { op: 'allocate' }],
  ['null', {}],
  ['cpp_null', {}],
  ['cpuio', { hasNoOps: true }],
  ['exec', { hasNoOps: true }],
])

/** Returns what the `ioengine` of this name does instead of transferring data. Undefined for an engine that transfers data. */
export const datalessEngine = (name: string | null | undefined): DatalessEngine | undefined => ENGINES.get(name ?? '')
