/** The settings of a run, and how those of several runs differ. Pure. */

import type { RunSummary } from '../../../criteria/mod.ts'
import { isRemote } from '../../../shared/uri.ts'

export interface Settings {
  /** Keys of the plan. Null if the plan is unknown. */
  readonly plan: ReadonlyMap<string, string> | null
  /** What the agents found. A missing one is unknown. */
  readonly found: ReadonlyMap<string, string>
}

/** A setting that differs, with a value for each run or group; null if it is unknown. */
export interface DifferingSetting {
  readonly key: string
  readonly values: readonly (string | null)[]
}

export const NOT_SET = 'not set'
const MOUNT_OPTIONS = 'mount_options'
/** A device may have another name after a reboot, so that is no other storage. */
const OF_HOSTS = ['device', 'kernel', MOUNT_OPTIONS, 'scheduler', 'disk_schedulers', 'read_ahead', 'write_cache']
const GENERATED_FOLDER = /\/paceline-[a-z]+-([0-9a-f]{8}|\d+-\d+)(?=\/|$)/g

/**
 * Tells whether a setting belongs to the client hosts, such as the kernel or the mount options, and so may change while the storage stays
 * the same.
 */
export function isOfHosts(key: string): boolean {
  return OF_HOSTS.includes(key)
}

/**
 * Returns the settings by which runs are grouped: the keys of the plan, and what the agents found, such as the file system and the kernel.
 * `plan`: from `comparedKeysOf`.
 */
export function settingsOf({ run, agents, storage, machines }: RunSummary, plan: Settings['plan']): Settings {
  const onFiles = storage.filter(({ uri }) => !isRemote(uri))
  const sources = onFiles.map(({ device }) => withoutOptions(device))
  const all: Readonly<Record<string, readonly (string | undefined)[]>> = {
    agents: [`${agents.length}`],
    endpoint: storage.filter(({ uri }) => isRemote(uri)).flatMap(({ device }) => device.split(', ')),
    file_system: storage.map(({ fileSystem }) => fileSystem),
    mount_source: sources.filter((source) => !source.startsWith('/dev/')),
    device: sources.filter((source) => source.startsWith('/dev/')),
    // "linux 6.1.0 x64", or "linux x64" if Deno wasn't allowed to ask.
    kernel: machines.map(({ system }) => system.split(' ').slice(1, -1).join(' ')),
    [MOUNT_OPTIONS]: onFiles.map(({ settings }) => settings?.mountOptions && withoutPort(settings.mountOptions)),
    scheduler: onFiles.map(({ settings }) => settings?.scheduler),
    disk_schedulers: onFiles.map(({ settings }) => settings?.diskSchedulers),
    read_ahead: onFiles.map(({ settings }) => settings?.readAhead),
    write_cache: onFiles.map(({ settings }) => settings?.writeCache),
  }

  const found = new Map<string, string>()
  for (const [key, values] of Object.entries(all)) {
    const known = new Set(values.flatMap((value) => (value ? cleaned(value, run) : [])))
    if (known.size > 0) found.set(key, [...known].sort().join(' + '))
  }
  return { plan: planSettingsOf(run, plan), found }
}

/**
 * Returns a plan's settings with values that are comparable between runs: without credentials, and without folder names that are generated
 * for each run. Null if `plan` is. `run`: the run's ID. `plan`: from `comparedKeysOf`.
 */
export function planSettingsOf(run: string, plan: Settings['plan']): Settings['plan'] {
  return plan && new Map([...plan].map(([key, value]) => [key, cleaned(value, run)]))
}

function cleaned(text: string, run: string): string {
  return withoutLogin(text).replaceAll(`/paceline-${run}/`, '/').replace(GENERATED_FOLDER, '')
}

/** A mount through a local proxy, as with Amazon EFS, gets another port each time. */
function withoutPort(mountOptions: string): string {
  return mountOptions
    .split(',')
    .filter((option) => !option.startsWith('port='))
    .join(',')
}

/** The source of a FUSE mount may have options, as in ":s3,secret=abc:bucket". Any of them may be a password. */
function withoutOptions(source: string): string {
  return source.replace(/(\w=)[^,\s/]+/g, '$1hidden')
}

/** Without "user:password@", and without the query of a URL. */
function withoutLogin(text: string): string {
  return text
    .replace(/\/\/[^/\s]*@/g, '//')
    .replace(/^[^/\s:@]+:[^/\s@]*@/, '')
    .replace(/\?[\w-]+=\S*/g, '')
}

/** Returns the settings that differ among these runs or groups, with the value of each. An unknown value (null) is no difference. */
export function differingSettings(all: readonly Settings[]): DifferingSetting[] {
  const planKeys = new Set(all.flatMap(({ plan }) => [...(plan?.keys() ?? [])]))
  const foundKeys = new Set(all.flatMap(({ found }) => [...found.keys()]))

  return [
    ...[...planKeys].map((key) => ({ key, values: all.map(({ plan }) => plan && (plan.get(key) ?? NOT_SET)) })),
    ...[...foundKeys].map((key) => ({ key, values: all.map(({ found }) => found.get(key) ?? null) })),
  ].filter(({ values }) => new Set(values.filter((value) => value !== null)).size > 1)
}

/** Shortens differing mount options to the options that differ: "noatime" and "relatime". Other settings are returned unchanged. */
export function inBrief({ key, values }: DifferingSetting): DifferingSetting {
  if (key !== MOUNT_OPTIONS) return { key, values }

  const optionsIn = (value: string): string[] => [...new Set(value.split(/,| \+ /))]
  const lists = [...new Set(values)].filter((value) => value !== null).map(optionsIn)
  const differing = [...new Set(lists.flat())].filter((option) => !lists.every((list) => list.includes(option)))
  if (differing.length === 0) return { key, values }

  const briefOf = (value: string): string =>
    optionsIn(value)
      .filter((option) => differing.includes(option))
      .join(',') || `without ${differing.join(',')}`
  return { key, values: values.map((value) => value && briefOf(value)) }
}

/** Whether no known setting differs. */
export function areAlike(a: Settings, b: Settings): boolean {
  for (const [key, value] of a.found) if ((b.found.get(key) ?? value) !== value) return false
  if (a.plan === null || b.plan === null) return true

  for (const [key, value] of a.plan) if (b.plan.get(key) !== value) return false
  return a.plan.size === b.plan.size
}

/** Returns the settings of `first`, completed with those that only `later` knows. */
export function joinedSettings(first: Settings, later: Settings): Settings {
  return { plan: first.plan ?? later.plan, found: new Map([...later.found, ...first.found]) }
}
