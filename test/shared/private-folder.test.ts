import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { tempFolder } from '../io/helpers.ts'

/** Lists a folder in which `closed` can't be read. Root reads everything, so another process gives that right up. */
function namesWithout(closed: string): string {
  const dir = tempFolder()
  chmodSync(dir, 0o755)
  mkdirSync(path.join(dir, closed), { recursive: true })
  writeFileSync(path.join(dir, closed, 'file'), '')
  chmodSync(path.join(dir, closed), 0)

  const program = `
    const { namesBelow } = await import('${new URL('../../src/shared/system/private-folder.ts', import.meta.url)}')
    if (process.getuid() === 0) process.seteuid(65534)
    console.log(await namesBelow(process.argv[1]).then(String, (error) => error.code))`
  const names = execFileSync(process.execPath, ['--input-type=module', '-e', program, dir], { encoding: 'utf8' })
  chmodSync(path.join(dir, closed), 0o700)
  return names.trim()
}

it("another user's private folder doesn't keep a result folder from being listed", () => {
  expect(namesWithout('former-1/private')).toBe('former-1,former-1/private')
})

it("any other folder that can't be read is an error", () => {
  expect(namesWithout('agents')).toBe('EACCES')
})
