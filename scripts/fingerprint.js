// Tells whether anything that goes into a bundle has changed. Neither answer depends on where the clone is.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import path from 'node:path'
import { root } from './runtime.cjs'

/** Scripts that determine the content of a bundle. */
const MAKERS = ['bundle.js', 'late.js'].map((name) => path.join(root, 'scripts', name))

/** Changes with the contents of the sources, the scripts that make the bundle, and the installed packages. */
export const fingerprint = (project = root) => hashOf(project, (file) => readFileSync(file))

/** Changes with their dates and sizes, which take less time to read. */
export function stateOf(project) {
  return hashOf(project, (file) => {
    const { mtimeMs, size } = statSync(file)
    return `${mtimeMs} ${size}`
  })
}

function hashOf(project, read) {
  const modules = path.join(project, 'node_modules')
  const installed = path.join(modules, '.package-lock.json')
  const own = [...(existsSync(installed) ? [installed] : []), ...sourcesIn(path.join(project, 'src')).sort()]

  // Clones that share node_modules through a link can't share a bundle, which finds the sources by their paths from there.
  const hash = createHash('sha256').update(existsSync(modules) ? path.relative(realpathSync(modules), project) : '..')
  for (const file of MAKERS) hash.update(read(file))
  for (const file of own) hash.update(`\0${file.slice(project.length)}\0`).update(read(file))
  return hash.digest('hex').slice(0, 32)
}

/** Runs at each start. `readdirSync` with `recursive` would take ten times as long, and `path.join` twice. */
function sourcesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const name = `${folder}${path.sep}${entry.name}`
    if (entry.isDirectory()) return sourcesIn(name)
    return name.endsWith('.ts') ? [name] : []
  })
}
