/** Notes what the targets of a plan are stored on, once for each: a forgotten mount or a wrong server shows here. */

import { existsSync, statSync } from 'node:fs'
import { resolvePath } from '../../../shared/system/paths.ts'
import { isLocal, isRemote, parseUri } from '../../../shared/uri.ts'
import type { StoreOptions, TargetStorage } from '../../../work/types.ts'
import { hostSettingsOf } from '../../stores/host-settings.ts'
import { mountOf, rawNumberOf } from '../../stores/mounts.ts'
import { serversOf } from '../../stores/remote.ts'
import { isAnswering } from '../../system/answering.ts'
import type { KnownMounts } from './known-mounts.ts'
import type { MissingMounts } from './missing-mounts.ts'

/** Targets of one result, at most. */
const TARGETS_MAX = 32

/** Finds out which file system, device or server each target of a plan is on, once for each target. */
export class TargetLog {
  readonly #known = new Set<string>()
  readonly #missingMounts: MissingMounts
  readonly #knownMounts: KnownMounts

  constructor(missingMounts: MissingMounts, knownMounts: KnownMounts) {
    this.#missingMounts = missingMounts
    this.#knownMounts = knownMounts
  }

  /**
   * Looks at the targets that aren't known yet. Call it before a stage, and the returned function after it: that gives their storage, for
   * the result. `endpoint`: from the command line.
   */
  async watch(
    uris: readonly string[],
    endpoint: string | null,
    options?: StoreOptions,
  ): Promise<() => Promise<readonly TargetStorage[]>> {
    const fresh = [...new Set(uris)].filter((uri) => !this.#known.has(uri)).slice(0, TARGETS_MAX)
    const onFiles = await answeringAmong(fresh.filter((uri) => isLocal(parseUri(uri).scheme)))
    this.#missingMounts.look(onFiles.map(pathOf))
    for (const uri of onFiles) this.#knownMounts.note(uri, pathOf(uri))
    const missing = new Set(onFiles.filter((uri) => !existsSync(pathOf(uri))))
    const onServers = await Promise.all(fresh.filter(isRemote).map((uri) => onServer(uri, endpoint, options)))
    return async () => {
      const there = (await answeringAmong(onFiles)).filter((uri) => existsSync(pathOf(uri)))
      const found = there.map((uri) => onFileSystem(uri, missing.has(uri)))
      const news = [...onServers.flat(), ...found].filter(({ uri }) => !this.#known.has(uri))
      for (const { uri } of news) this.#known.add(uri)
      return news
    }
  }
}

/** Returns no URIs if one of their mounts hangs, because a synchronous call on it would block this thread. */
async function answeringAmong(uris: readonly string[]): Promise<readonly string[]> {
  return (await isAnswering(uris)) ? uris : []
}

function onFileSystem(uri: string, created: boolean): TargetStorage {
  const stats = statSync(pathOf(uri))
  if (stats.isBlockDevice() || stats.isCharacterDevice()) {
    const settings = hostSettingsOf(rawNumberOf(pathOf(uri)), null)
    return { uri, fileSystem: '', device: pathOf(uri), mountPoint: '', created, settings }
  }

  const mount = mountOf(pathOf(uri))
  if (mount === null) return { uri, fileSystem: '', device: '', mountPoint: '', created }

  const { fileSystem, device, mountPoint } = mount
  // Btrfs gives its mounts other numbers than that of their device.
  const number = (device.startsWith('/dev/') ? rawNumberOf(device) : null) ?? mount.number
  return { uri, fileSystem, device, mountPoint, created, settings: hostSettingsOf(number, mount) }
}

/**
 * Describes the object storage of a URI (its service and server URLs), in a list of one. The list is empty if the settings are wrong: the
 * stage itself reports that.
 */
export async function onServer(uri: string, endpoint: string | null, options?: StoreOptions): Promise<TargetStorage[]> {
  // Only the profiles of the tenants below the target may name the endpoint.
  const owned = options?.owners?.map(({ folder }) => folder).filter((folder) => folder.startsWith(uri)) ?? []
  const folders = owned.length > 0 ? owned : [uri]
  const servers = (await Promise.all(folders.map((one) => serversOf(one, endpoint, options).catch(() => [])))).flat()
  const device = [...new Set(servers.map(({ url }) => url))].slice(0, 8).join(', ')
  return servers.slice(0, 1).map(({ name }) => ({ uri, fileSystem: name, device, mountPoint: '', created: false }))
}

function pathOf(uri: string): string {
  return resolvePath(parseUri(uri).path)
}
