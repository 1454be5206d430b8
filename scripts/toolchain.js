// The toolchain that makes the committed binaries: packages of Debian 12 on x64. Any other one may give other bytes.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { cacheFolder, root, run } from './runtime.cjs'

/** A version without a hyphen accepts each of Debian's revisions. */
const PINNED = {
  'gcc-12:amd64': '12.2.0-14+deb12u1',
  'gcc-12-aarch64-linux-gnu': '12.2.0-14cross1',
  'binutils-x86-64-linux-gnu': '2.40-2',
  'binutils-aarch64-linux-gnu': '2.40-2',
  // glibc is linked dynamically, and Debian drops the old revision with each security fix.
  'libc6-dev:amd64': '2.36',
  'libc6-dev-arm64-cross': '2.36',
}

const MUSL_VERSION = '1.2.3-1'
/** SHA-256 of the package musl-dev, by Debian's name of the CPU. Its code becomes a part of the launcher. */
const MUSL_DIGESTS = {
  amd64: '7c34f29a0c1aa12f6da1d25ed6de6fe6bbd9e048ee76b3dcb88c5e51fb65507f',
  arm64: '55c2ca4bc3041c8ed8ac7dc3ef6080d9551a21650568b2fd7610b59eaf98a4f4',
}
/** Relative, because the compiler's flags go into the build ID. */
export const MUSL_FOLDER = path.join(cacheFolder('.'), `musl-${MUSL_VERSION}`)

/** How this machine differs from the pinned toolchain; null if it doesn't. */
export function toolchainProblem() {
  const differences = Object.entries(PINNED).flatMap(([name, pinned]) => {
    const found = installedVersion(name)
    if (found === pinned || found?.startsWith(`${pinned}-`)) return []
    return [`  ${name}: needs ${pinned}, found ${found ?? 'none'}`]
  })
  if (differences.length === 0) return null

  const heading = 'This machine lacks the pinned toolchain (see "Rebuilding the binaries" in scripts/README.md):'
  return [heading, ...differences].join('\n')
}

function installedVersion(name) {
  const { status, stdout } = spawnSync('dpkg-query', ['--status', name], { encoding: 'utf8' })
  if (status !== 0 || !/^Status: .* installed$/m.test(stdout)) return undefined
  return /^Version: (.+)$/m.exec(stdout)?.[1]
}

/** The pinned compilers see none of the caller's variables: CPATH, LD_RUN_PATH or another gcc in PATH would change the bytes. */
export function compilerEnvironment() {
  return toolchainProblem() === null ? { PATH: '/usr/bin:/bin', TMPDIR: tmpdir() } : process.env
}

/** Unpacks musl for both CPUs, once. Installing it would take root, and add a foreign architecture to the system. */
export function fetchMusl() {
  const folder = path.join(root, MUSL_FOLDER)
  if (existsSync(folder)) return

  mkdirSync(cacheFolder(), { recursive: true })
  const work = mkdtempSync(`${folder}.`)
  try {
    downloadMusl(work)

    const draft = path.join(work, 'unpacked')
    for (const [cpu, pinned] of Object.entries(MUSL_DIGESTS)) {
      const file = path.join(work, `musl-dev_${MUSL_VERSION}_${cpu}.deb`)
      const digest = createHash('sha256').update(readFileSync(file)).digest('hex')
      if (digest !== pinned) throw new Error(`the package for ${cpu} has the SHA-256 ${digest} instead of ${pinned}`)
      run('dpkg-deb', ['--extract', file, draft])
    }

    // Another process may have been faster.
    if (!existsSync(folder)) renameSync(draft, folder)
  } catch (error) {
    throw new Error(`Cannot get musl-dev ${MUSL_VERSION}: ${error.message}. It needs apt with a mirror of Debian 12.`)
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

/** With package lists of its own, so that those of the system stay as they are. */
function downloadMusl(folder) {
  const cpus = Object.keys(MUSL_DIGESTS)
  const settings = [`Dir::State::Lists=${folder}/lists`, `Dir::Cache=${folder}`, `APT::Architectures=${cpus.join(',')}`]
  const flags = ['-qq', ...settings.flatMap((setting) => ['-o', setting])]

  mkdirSync(path.join(folder, 'lists/partial'), { recursive: true })
  run('apt-get', [...flags, 'update'])
  run('apt-get', [...flags, 'download', ...cpus.map((cpu) => `musl-dev:${cpu}=${MUSL_VERSION}`)], { cwd: folder })
}
