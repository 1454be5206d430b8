import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'

const MODULE = new URL('../../src/cli/exit.ts', import.meta.url).href

/** Runs `script` in a shell, in which `$0 $1` is a program that runs `before` and then exits with 5. */
async function inShell(script: string, before: string): Promise<string> {
  const code = `import('${MODULE}').then(async ({ exit }) => { ${before}; await exit(5) })`
  const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, `--eval=${code}`])
  return stdout
}

it('ends with its code, although a thread never ends', async () => {
  // Nobody opens the other end of this pipe, and Node can't interrupt the call.
  const stuck = `require('node:worker_threads').parentPort.postMessage(''); require('node:fs').readFileSync(process.env.PIPE)`
  const before = `await require('node:events').once(new (require('node:worker_threads').Worker)(${JSON.stringify(stuck)}, { eval: true }), 'message')`
  const script =
    'folder=$(mktemp -d); export PIPE=$folder/pipe; mkfifo $PIPE; timeout -s KILL 20 "$0" "$1"; echo $?; rm -r $folder'
  expect(await inShell(script, `${before}; await require('node:timers/promises').setTimeout(100)`)).toBe('5\n')
})

it('tells the listeners of the exit once', async () => {
  expect(await inShell('"$0" "$1"; true', `process.on('exit', (code) => console.log(code))`)).toBe('5\n')
})

it.skipIf(process.platform !== 'linux')('leaves its pipes blocking for the next program', async () => {
  const flags = 'grep flags /proc/self/fdinfo/0 /proc/self/fdinfo/1'
  const plain = await inShell(`echo | { ${flags}; } | cat`, '')
  expect(await inShell(`echo | { "$0" "$1"; ${flags}; } | cat`, 'process.stdin; process.stdout')).toBe(plain)
})
