// Steps of npm around a package. npm runs `prepare` also for somebody who installs from a Git address or a folder.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { makeDist } from './dist.js'
import { root, run } from './runtime.cjs'
import { bundle, speedUp } from './warm-up.js'

const lock = path.join(root, 'package-lock.json')
const manifest = path.join(root, 'package.json')
const PREPARE = 'node scripts/package.js prepare'

const steps = {
  // The last step of scripts/setup.cjs, with and without --to-run.
  bundle,
  'speed-up': speedUp,
  prepare: async () => {
    // A checkout runs its sources: it needs no dist/ for itself.
    const { npm_command: command, npm_config_local_prefix: project } = process.env
    if (project !== root || !['ci', 'install'].includes(command)) await makeComplete()
    else await speedUp()
  },
  prepack: async () => {
    await makeComplete()
    // npm would warn users about a `prepare`.
    setManifest({ prepare: undefined, dependencies: testedVersions() })
  },
  postpack: () => setManifest({ prepare: PREPARE, dependencies: lockedPackages()[''].dependencies }),
}

/** Makes dist/, and first installs the compiler if it is missing. */
async function makeComplete() {
  if (!existsSync(path.join(root, 'node_modules', 'typescript'))) run(process.execPath, ['scripts/setup.cjs'])
  await makeDist()
}

/** Changes package.json. `prepare` is its last script, so that it returns to its place. */
function setManifest({ prepare, dependencies }) {
  const old = JSON.parse(readFileSync(manifest, 'utf8'))
  const changed = { ...old, dependencies, scripts: { ...old.scripts, prepare } }
  writeFileSync(manifest, `${JSON.stringify(changed, null, 2)}\n`)
}

function lockedPackages() {
  return JSON.parse(readFileSync(lock, 'utf8')).packages
}

/**
 * Returns every package that Paceline needs at run time, direct or not, with its tested version. npm ignores the lock file and the
 * shrinkwrap of a package that it installs, but it uses these versions wherever they fit. If the lock file has two versions of a package,
 * the newer one is pinned, because only its line still gets releases.
 */
function testedVersions() {
  const packages = lockedPackages()
  const versions = new Map()
  for (const [place, { dev, version }] of Object.entries(packages)) {
    const name = place.split('node_modules/').at(-1)
    // A project must keep its own version of Node's types.
    const isOnlyTypes = name.startsWith('@types/') || name === 'undici-types'
    if (place === '' || dev === true || isOnlyTypes) continue

    const isNewer = version.localeCompare(versions.get(name) ?? '', 'en', { numeric: true }) > 0
    if (isNewer) versions.set(name, version)
  }
  return { ...Object.fromEntries(versions), ...packages[''].dependencies }
}

await steps[process.argv[2]]()
