/** The names of prepared objects, and which names a path matches. It follows the manual, and shares no code with Paceline. */

import type { ObjectSet, Prepare, Tree } from './case.ts'

const AGENT_FOLDER = /(?<=\/)(agent-\d+)\//
const SIZE_FOLDER = /(?<=\/)size-(\d+)KiB\//
const SHARD_FOLDER = /(?<=\/)[0-9a-f]{2}\//
const LANE_FOLDER = /[^/]*obj_[^/]*\//
const TREE_FOLDERS = /(?<=\/)(d\d+_\d+\/)+/

export const isPrepared = (name: string): boolean => /\/(prepared[^/]*|f\d+)\.dat$/.test(name)

/** Lock files, markers and probes. */
export const isBookkeeping = (name: string): boolean => name.includes('.paceline')

/** The agent in whose folder an isolated prepare has created the object. */
export const agentIn = (name: string): string | undefined => AGENT_FOLDER.exec(name)?.[1]

/** The size of the step that the object was prepared for. */
export function stepSizeIn(name: string): number | undefined {
  const found = SIZE_FOLDER.exec(name)
  return found === null ? undefined : Number(found[1]) * 1024
}

/** All targets end with `/bench/`. A relative path stays as it is. */
export const belowTarget = (path: string): string => path.replace(/^.*\/bench\//, '')

/** `tree/` for `tree/d1_2/*`. */
export const topFolderOf = (path: string): string => belowTarget(path).replace(/\/.*/, '/')

/** Paths ignore the folders of agents, steps, shards and lanes. Files of a tree also match as if they were in its base folder. */
export function matcherOf(path: string): (name: string) => boolean {
  const wildcards: Record<string, string> = { '**/': '(.*/)?', '**': '.*', '*': '[^/]*', '?': '[^/]', '.': '\\.' }
  const glob = belowTarget(path).replace(/\/$/, '/*')
  const pattern = new RegExp(`^${glob.replace(/\*\*\/?|[*?.]/g, (found) => wildcards[found] ?? found)}$`)

  return (name) => {
    if (pattern.test(name)) return true

    const plain = name
      .replace(AGENT_FOLDER, '')
      .replace(SIZE_FOLDER, '')
      .replace(SHARD_FOLDER, '')
      .replace(LANE_FOLDER, '')
    return pattern.test(plain) || pattern.test(plain.replace(TREE_FOLDERS, ''))
  }
}

/** `agent`: only in an isolated plan. */
export function namesOf(set: ObjectSet, prepare: Prepare, agent?: string): string[] {
  const { directory_structure: tree, key_prefix_shards: shards = 0 } = prepare
  const base = belowTarget(set.base_uri) + (agent === undefined ? '' : `${agent}/`)
  if (tree !== undefined) return filesOf(tree).map((file) => base + file)

  return Array.from({ length: set.count }, (_, number) => {
    const shard = shards > 1 ? `${(number % shards).toString(16).padStart(2, '0')}/` : ''
    return `${base}${shard}prepared-${String(number).padStart(8, '0')}.dat`
  })
}

function filesOf({ width, depth, files_per_dir: perFolder, distribution }: Tree): string[] {
  const filled: string[] = []
  let folders = ['']
  for (let level = 1; level <= depth; level++) {
    folders = folders.flatMap((parent) => Array.from({ length: width }, (_, at) => `${parent}d${level}_${at + 1}/`))
    if (distribution === 'all' || level === depth) filled.push(...folders)
  }
  return filled.flatMap((folder, at) =>
    Array.from({ length: perFolder }, (_, file) => `${folder}f${at * perFolder + file}.dat`),
  )
}
