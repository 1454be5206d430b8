// Runs a small plan and a small load on files to save V8's compiled code of the bundle, so that later starts don't compile it again.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { freshBundle, makeBundle } from './bundle.js'
import { isKept, KEEP_VARIABLE } from './compiled.js'
import { findNode, root } from './runtime.cjs'

const TIMEOUT_MS = 60_000
const PLAN = 'target: null://warm-up/\nduration: 1s\nworkload: [{ op: put, path: x, size: 4KiB }]\n'

/** Makes the bundle of a checkout, if it is missing. Never throws. */
export async function bundle() {
  if (freshBundle() !== undefined) return

  process.stderr.write('Bundling the sources ...\n')
  await makeBundle().catch((error) => {
    process.stderr.write(
      `Could not make a bundle (${error.message}). Everything works without it, but starting takes longer.\n`,
    )
  })
}

/** Makes the bundle and its compiled code. Never throws. */
export async function speedUp() {
  await bundle()
  try {
    warmUp()
  } catch (error) {
    process.stderr.write(`Could not cache compiled code (${error.message}). Starting takes longer.\n`)
  }
}

/** Does nothing without a bundle, or if compiled code is already saved. Throws if the run fails. */
function warmUp() {
  const node = findNode()
  const main = freshBundle()
  if (node === undefined || main === undefined || isKept(main)) return

  process.stderr.write('Compiling the bundle with two small runs, so that commands start faster ...\n')
  const folder = mkdtempSync(path.join(tmpdir(), 'paceline-warm-up-'))
  try {
    const plan = path.join(folder, 'plan.yaml')
    writeFileSync(plan, PLAN)
    runKeeping(node, ['run', plan, '--agents', '3', '--out', folder])
    runKeeping(node, ['load', folder, 'read', '--size', '4k', '--block-size', '4k', '--once', '--out', folder])
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Each run adds the functions that it calls to the saved code. */
function runKeeping(node, words) {
  const { status, stderr } = spawnSync(node, [path.join(root, 'bin', 'paceline.js'), ...words], {
    env: { ...process.env, [KEEP_VARIABLE]: '1' },
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  })
  if (status !== 0) throw new Error(`the warm-up run ended with ${status}: ${stderr}`)
}
