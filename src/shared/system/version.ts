/** The version of Paceline and of its runtime. */

import { readFileSync } from 'node:fs'
import { z } from 'zod'

const manifest = z.object({ version: z.string(), commit: z.string().optional() })

function ownManifest(): z.output<typeof manifest> {
  return manifest.parse(JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')))
}

/** Returns the version of Paceline, from its package.json. */
export function ownVersion(): string {
  return ownManifest().version
}

/** What `--version` prints. The executable also names its commit and its Node. */
export function describeVersion(): string {
  const { version, commit } = ownManifest()
  return commit === undefined ? version : `${version} (commit ${commit}, Node ${process.versions.node})`
}

/** The runtime of this process: "node 26.15.1" or "deno 2.9.10". */
export function runtimeName(): string {
  const { deno } = process.versions
  return deno === undefined ? `node ${process.versions.node}` : `deno ${deno}`
}
