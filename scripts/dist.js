// Compiles the sources to JavaScript and type declarations in dist/, for the package: Node doesn't run TypeScript below
// node_modules. scripts/package.js runs this; a checkout runs its sources.
import { cpSync, existsSync, rmSync } from 'node:fs'
import path from 'node:path'
import { makePackageBundle } from './bundle.js'
import { made, platforms } from './native.js'
import { isInstalled, root, run } from './runtime.cjs'

const dist = path.join(root, 'dist')

/** The file to start in an installed package, in dist/cli or dist/bundle; undefined in a checkout, even if it has a dist/. */
export function installedMain(folder) {
  const main = path.join(dist, folder, 'main.js')
  return isInstalled() && existsSync(main) ? main : undefined
}

export async function makeDist() {
  rmSync(dist, { recursive: true, force: true })
  const tsc = path.join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  const page = path.join('report', 'page')
  const emit = ['--noEmit', 'false', '--rewriteRelativeImportExtensions', '--rootDir', 'src', '--outDir', 'dist']
  // `npm run types` checks the types. Users who install from Git needn't wait for that again.
  run(process.execPath, [tsc, '--noCheck', '-p', path.join('src', page), ...emit])
  run(process.execPath, [tsc, '--noCheck', '-p', 'scripts/tsconfig.dist.json'])
  cpSync(path.join(root, 'src', page), path.join(dist, page), {
    recursive: true,
    filter: (file) => !/\.(ts|json)$/.test(file),
  })
  for (const platform of platforms) {
    cpSync(made('src/io/native', platform), path.join(dist, `io/native/${platform}.node`))
  }
  await makePackageBundle(dist)
}
