// npm run release: makes all files of a release in artifacts/. The folder is also the context for the container image.
import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { artifacts, makeExecutables, missingLibraries } from './executable.js'
import { platforms } from './native.js'
import { root, run } from './runtime.cjs'

const OWN = /^(paceline-.*|Containerfile|SHA256SUMS)$/

for (const platform of platforms) {
  const missing = missingLibraries(platform)
  if (missing.length === 0) continue
  const advice = 'Debian: apt-get install libstdc++6-arm64-cross, or -amd64-cross'
  process.stderr.write(`The program for ${platform} needs ${missing.join(' and ')} (${advice})\n`)
  process.exit(1)
}
mkdirSync(artifacts, { recursive: true })
const released = () => readdirSync(artifacts).filter((name) => OWN.test(name))
for (const name of released()) rmSync(path.join(artifacts, name))
run('npm', ['pack', '--silent', '--pack-destination', artifacts])
await makeExecutables(platforms)
cpSync(path.join(root, 'examples/launchers/Containerfile'), path.join(artifacts, 'Containerfile'))
const sums = released().map((name) => `${sha256(name)}  ${name}\n`)
writeFileSync(path.join(artifacts, 'SHA256SUMS'), sums.join(''))
process.stdout.write(`In artifacts:\n${sums.join('')}`)

function sha256(name) {
  return createHash('sha256')
    .update(readFileSync(path.join(artifacts, name)))
    .digest('hex')
}
