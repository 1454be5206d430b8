/** A generated case: a plan as data, and the site that it runs on. Sizes are in bytes. */

import { stringify } from 'yaml'

/** Keys that neither the forecast nor the oracle reads. */
type OtherKeys = Record<string, unknown>

export type Op =
  | 'get'
  | 'put'
  | 'stat'
  | 'list'
  | 'delete'
  | 'multi_delete'
  | 'copy'
  | 'tag'
  | 'versions'
  | 'read'
  | 'write'
  | 'mkdir'
  | 'rmdir'
  | 'rename'
  | 'setattr'

interface SizeRange {
  min: number
  max: number
}

export interface Entry extends OtherKeys {
  op: Op
  path: string
  weight?: number
  /** Names, or numbers from 1. */
  agents?: (string | number)[]
  credentials?: string[]
  lane_group?: string
  size?: number | SizeRange
  block_size?: number
  batch_size?: number
  versions?: number
}

export interface ObjectSet extends OtherKeys {
  base_uri: string
  count: number
  /** Missing if other keys give the sizes. */
  size?: number | SizeRange
}

export interface Tree {
  width: number
  depth: number
  files_per_dir: number
  distribution: 'bottom' | 'all'
  dir_mask: string
  file_mask: string
}

export interface Prepare extends OtherKeys {
  ensure_objects?: ObjectSet[]
  directory_structure?: Tree
  key_prefix_shards?: number
}

export interface Steps {
  agents?: number[]
  agent?: 'each'
  endpoint?: 'each'
  size?: number[]
  block_size?: number[]
  concurrency?: number[]
}

export interface Stage extends Prepare {
  name: string
  type: 'validation' | 'prepare' | 'execute' | 'hybrid' | 'cleanup' | 'custom'
  workload?: Entry[]
  expected_tasks?: number
  versioned_tasks?: number
  epochs?: number
  jobs?: number | 'auto'
  depth?: number
  repeat?: number
  steps?: Steps
  before?: { command: string; on: string }[]
  io_rate?: number
  /** Both in seconds. */
  duration?: number
  warmup_period?: number
}

export interface Plan extends OtherKeys {
  target: string
  prepare?: Prepare
  skip?: 'prepare'[]
  barrier?: OtherKeys
  warmup_period?: number
  distributed: OtherKeys & { agents?: OtherKeys[] }
  stages: Stage[]
}

/** Where the objects really are, whatever the plan declares. */
export type SiteKind =
  | 'bucket'
  | 'bucket with two gateways'
  | 'bucket behind each endpoint'
  | 'bucket on each host'
  | 'folder'
  | 'folder with two mounts'
  | 'folder with a mount on each host'
  | 'folder on each host'

/** The agent is lost in the first iteration of the stage. */
export interface Loss {
  agent: string
  stage: string
  moment: 'before its work' | 'during its work' | 'after its work'
  /** A new process takes its place in the same iteration. The plan then has `rejoin`. */
  comesBack?: boolean
}

/** These objects are in each place before the run, and contain zeros. Their names are below the target. */
export interface Existing {
  /** The plan may use and delete `listed` objects, and must leave `foreign` ones alone. An earlier run has left `prepared` ones. */
  kind: 'listed' | 'foreign' | 'prepared'
  names: string[]
  size: number
}

export interface Case {
  seed: number
  plan: Plan
  agents: number
  site: SiteKind
  existing: Existing[]
  loss?: Loss
  /** The name of a stage that can't work, so that `validate` must refuse the plan. */
  impossibleStage?: string
}

/** Plans have these in place of a real folder and real ports. */
export const ROOT = '/generated-site'
export const GATEWAYS = ['gateway-1.invalid:9000', 'gateway-2.invalid:9000']

export const TENANTS = ['shop', 'backup']
/** The folder of the objects that a plan finds by a listing. */
export const LISTED_FOLDER = 'old/'
/** The folders that `mkdir` makes here count as objects. */
export const MKDIR_FOLDER = 'dirs/'

export function agentsOf({ agents }: Pick<Case, 'agents'>): string[] {
  return Array.from({ length: agents }, (_, at) => `agent-${at + 1}`)
}

export function isBucket(site: SiteKind): boolean {
  return site.startsWith('bucket')
}

export function hasStorageOnEachHost(site: SiteKind): boolean {
  return site === 'bucket on each host' || site === 'folder on each host'
}

/** The storages that an agent reaches. Two are in the order of their endpoints. */
export function placesOf(site: SiteKind, agent: string): string[] {
  if (hasStorageOnEachHost(site)) return [agent]
  return site === 'bucket behind each endpoint' ? ['first', 'second'] : ['shared']
}

export function allPlacesOf(given: Case): string[] {
  return [...new Set(agentsOf(given).flatMap((agent) => placesOf(given.site, agent)))]
}

export function isIsolated({ distributed }: Plan): boolean {
  if (distributed.shared_filesystem !== undefined) return !distributed.shared_filesystem
  return distributed.tree_creation_mode === 'isolated'
}

/** A prepare stage without objects of its own creates those of the plan. */
export function prepareOf(plan: Plan, stage: Stage): Prepare {
  return stage.ensure_objects === undefined ? (plan.prepare ?? {}) : stage
}

/** Each key of the plan and each stage has one line. */
export function yamlOf({ stages, ...keys }: Plan): string {
  // So that some plans spell their operations as warp does.
  const usesCapitals = stages.length % 3 === 0
  const spelled = (key: string, value: unknown): unknown =>
    key === 'op' && usesCapitals ? String(value).toUpperCase() : value
  const inLine = (value: unknown): string =>
    stringify(value, spelled, { collectionStyle: 'flow', lineWidth: 0, aliasDuplicateObjects: false })

  const top = Object.entries(keys).map(([key, value]) => `${key}: ${inLine(value)}`)
  return [...top, 'stages:\n', ...stages.map((stage) => `  - ${inLine(stage)}`)].join('')
}

/** Whether agents with different mounts learn before any work that they have one storage. */
export function hasMarkers({ stages, skip }: Plan): boolean {
  const changes = ({ type, workload = [] }: Stage): boolean =>
    (type === 'prepare' && skip === undefined) || workload.some(({ op }) => ['put', 'delete', 'mkdir'].includes(op))
  return stages[0]?.type === 'validation' && stages.some(changes)
}
