/** Plants small bugs that tests must find. A bug is tied to exact text, so a refactoring can move its place. The error then says how to mend it. */

import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'

export const root = path.resolve(import.meta.dirname ?? 'test', '..')

export interface Edit {
  /** In the `folder` of its bug's list. */
  readonly file: string
  readonly find: string
  readonly replace: string
}

export interface PlantedBug {
  readonly name: string
  readonly edits: readonly Edit[]
}

/** What the bugs of one list share. Paths start at the root of the repository. */
export interface BugList {
  /** It has the files that they change. */
  readonly folder: string
  /** A glob of the files that define them. */
  readonly definedIn: string
  /** The lab that plants them, and checks that each is found. */
  readonly lab: string
}

export interface ChangedFile {
  readonly file: string
  readonly text: string
}

export function edit(file: string, find: string, replace: string): Edit {
  return { file, find, replace }
}

/** Returns the files that the bug changes, with the change. Throws unless each text to replace is there exactly once. */
export function plant({ name, edits }: PlantedBug, list: BugList): ChangedFile[] {
  const texts = new Map<string, string>()
  for (const { find, replace, ...where } of edits) {
    const file = path.join(list.folder, where.file)
    const text = texts.get(file) ?? textOf(file)
    if (text === null) throw lostPlace(name, list, `${file} doesn't exist. It had this text`, find)

    const parts = text.split(find)
    if (parts.length === 1) throw lostPlace(name, list, `${file} doesn't have this text`, find)
    if (parts.length > 2) {
      const trouble = `${file} has this text ${parts.length - 1} times, in lines ${linesOf(find, text).join(', ')}, but it must be unique`
      throw lostPlace(name, list, trouble, find)
    }
    texts.set(file, parts.join(replace))
  }
  return [...texts].map(([file, text]) => ({ file, text }))
}

/** The error for a bug that can't be planted. `trouble` names the file, and leads up to `text`. */
export function lostPlace(name: string, list: BugList, trouble: string, text: string): Error {
  const message = [
    `The planted bug "${name}" has lost its place.`,
    `${trouble}:`,
    text.replace(/^/gm, '    '),
    `The bug is defined in ${definitionOf(name, list)}. Update it there, so that it breaks the same rule in today's code.`,
    'Only delete it if that rule is gone. Then check that the tests still find it:',
    `    npm run lab -- ${list.lab} --only '${name.replaceAll("'", "'\\''")}'`,
  ]
  return Object.assign(new Error(message.join('\n')), { code: 'BUG_MOVED' })
}

/** Null if the file doesn't exist. */
export function textOf(file: string): string | null {
  try {
    return readFileSync(path.join(root, file), 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** `FILE:LINE` of the bug's name. */
function definitionOf(name: string, { definedIn }: BugList): string {
  for (const file of globSync(definedIn, { cwd: root })) {
    const [line] = ["'", '"'].flatMap((quote) => linesOf(quote + name + quote, textOf(file) ?? ''))
    if (line !== undefined) return `${file}:${line}`
  }
  return definedIn
}

/** The numbers of the lines in which `find` begins. */
function linesOf(find: string, text: string): number[] {
  const parts = text.split(find)
  return parts.slice(1).map(
    (_, at) =>
      parts
        .slice(0, at + 1)
        .join(find)
        .split('\n').length,
  )
}
