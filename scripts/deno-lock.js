// node scripts/deno-lock.js: makes deno.lock from package-lock.json, so that both runtimes use the same versions. Run it after each
// change of package-lock.json. Deno can't do it alone: it fails on an alias (`npm:NAME@VERSION`) and on missing packages of other
// systems.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { root, run } from './runtime.cjs'

const MODULES = 'node_modules/'

/** The content of deno.lock without the part that Deno adds, so that it writes the file in its own format. */
function denoLock() {
  const { packages } = JSON.parse(readFileSync(path.join(root, 'package-lock.json'), 'utf8'))
  const versions = new Map()
  for (const [place, { name = nameOf(place), version }] of Object.entries(packages)) {
    if (place !== '') versions.set(name, (versions.get(name) ?? new Set()).add(version))
  }
  const specifiers = {}
  const { dependencies, devDependencies, optionalDependencies } = packages['']
  for (const [alias, range] of Object.entries({ ...dependencies, ...devDependencies, ...optionalDependencies })) {
    const found = resolve(packages, '', alias)
    if (found === null) continue
    const specifier = range.startsWith('npm:') ? range : `npm:${alias}@${range}`
    specifiers[specifier] = found.version
  }
  const npm = {}
  for (const [place, entry] of Object.entries(packages)) {
    if (place !== '') npm[`${entry.name ?? nameOf(place)}@${entry.version}`] = lockedPackage(packages, place, versions)
  }
  return JSON.stringify({ version: '5', specifiers: sorted(specifiers), npm: sorted(npm) })
}

function lockedPackage(packages, place, versions) {
  const { integrity, dependencies, peerDependencies, optionalDependencies, os, cpu, bin, hasInstallScript } =
    packages[place]
  if (integrity === undefined) throw new Error(`package-lock.json has no integrity for ${place}`)
  const idsOf = (names) =>
    Object.keys(names ?? {})
      .flatMap((alias) => {
        const found = resolve(packages, place, alias)
        if (found === null) return []
        const isOnly = versions.get(found.name)?.size === 1
        if (found.name !== alias) return [`${alias}@npm:${found.name}@${found.version}`]
        return [isOnly ? alias : `${alias}@${found.version}`]
      })
      .sort()
  const optional = idsOf(optionalDependencies)
  const needed = idsOf({ ...peerDependencies, ...dependencies }).filter((id) => !optional.includes(id))
  return {
    integrity,
    ...(needed.length === 0 ? {} : { dependencies: needed }),
    ...(optional.length === 0 ? {} : { optionalDependencies: optional }),
    ...(os === undefined ? {} : { os }),
    ...(cpu === undefined ? {} : { cpu }),
    ...(hasInstallScript === true ? { scripts: true } : {}),
    ...(bin === undefined ? {} : { bin: true }),
  }
}

/** The package that `alias` means for the package at `place`, found as Node does; null if it isn't installed. */
function resolve(packages, place, alias) {
  for (let from = place; ; from = from.slice(0, Math.max(0, from.lastIndexOf(`/${MODULES}`)))) {
    const found = packages[`${from === '' ? '' : `${from}/`}${MODULES}${alias}`]
    if (found !== undefined) return { name: found.name ?? alias, version: found.version }
    if (from === '') return null
  }
}

const nameOf = (place) => place.slice(place.lastIndexOf(MODULES) + MODULES.length)

const sorted = (record) => Object.fromEntries(Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1)))

writeFileSync(path.join(root, 'deno.lock'), denoLock())
run(process.versions.deno === undefined ? path.join(root, MODULES, 'deno/deno') : process.execPath, [
  'install',
  '--lockfile-only',
])
