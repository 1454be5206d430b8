// Steps of npm around a package. npm runs `prepare` also for somebody who installs from a Git address or a folder.
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { makeDist } from './dist.js'
import { root, run } from './runtime.cjs'
import { speedUp } from './warm-up.js'

const lock = path.join(root, 'package-lock.json')
/** Users get the versions that were tested. npm leaves the lock file out of packages, but not a file of this name. */
const shrinkwrap = path.join(root, 'npm-shrinkwrap.json')
const manifest = path.join(root, 'package.json')
const PREPARE = 'node scripts/package.js prepare'

const steps = {
  // The last step of scripts/setup.cjs.
  'speed-up': speedUp,
  prepare: async () => {
    // A checkout runs its sources: it needs no dist/ for itself.
    const { npm_command: command, npm_config_local_prefix: project } = process.env
    if (project !== root || !['ci', 'install'].includes(command)) await makeComplete()
    else await speedUp()
  },
  prepack: async () => {
    await makeComplete()
    writeFileSync(shrinkwrap, forUsers(readFileSync(lock, 'utf8')))
    setPrepare(undefined)
  },
  postpack: () => {
    setPrepare(PREPARE)
    rmSync(shrinkwrap, { force: true })
  },
}

/** Makes dist/, and first installs the compiler if it is missing. */
async function makeComplete() {
  if (!existsSync(path.join(root, 'node_modules', 'typescript'))) run(process.execPath, ['scripts/setup.cjs'])
  await makeDist()
}

/** The package that users get has no `prepare`, because npm would warn them about it. It is the last script, so that it returns to its place. */
function setPrepare(prepare) {
  const { scripts, ...rest } = JSON.parse(readFileSync(manifest, 'utf8'))
  writeFileSync(manifest, `${JSON.stringify({ ...rest, scripts: { ...scripts, prepare } }, null, 2)}\n`)
}

/** Without what only developers need, and without the addresses that the packages came from. */
function forUsers(text) {
  const { packages, ...rest } = JSON.parse(text)
  const kept = Object.entries(packages).flatMap(([name, { dev, resolved: _, devDependencies: __, ...entry }]) =>
    dev === true ? [] : [[name, entry]],
  )
  return `${JSON.stringify({ ...rest, packages: Object.fromEntries(kept) }, null, 2)}\n`
}

await steps[process.argv[2]]()
