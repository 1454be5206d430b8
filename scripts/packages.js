// Gets the packages that only a build needs, if they aren't installed.
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { download } from './local-node.cjs'
import { cacheFolder, root } from './runtime.cjs'

/** Gets packages from the registry, once per version. Returns their folder. */
export function fetchPackages(wanted, options = []) {
  const name = createHash('sha256').update(wanted.join('')).digest('hex').slice(0, 16)
  const folder = path.join(cacheFolder(), 'platforms', name)
  if (!existsSync(folder)) {
    const draft = `${folder}.${process.pid}`
    download(wanted, draft, [...options, '--force'])
    // Another process may have been faster.
    if (existsSync(folder)) rmSync(draft, { recursive: true })
    else renameSync(draft, folder)
  }
  return path.join(folder, 'node_modules')
}

/** Imports a module of the bundler. That is a development dependency, so it may have to be fetched. */
export async function importBundler(name) {
  if (existsSync(path.join(root, 'node_modules/rolldown'))) return await import(name)

  const { devDependencies } = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8'))
  const packages = fetchPackages([`rolldown@${devDependencies.rolldown}`])
  return await import(pathToFileURL(createRequire(`${packages}/`).resolve(name)).href)
}
