/** The helper as a real process, which the real script starts. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, it, onTestFinished, vi } from 'vitest'
import { askHelper } from '../../../../src/cli/launch/remote/helper/ask.ts'
import { IDLE_MS } from '../../../../src/cli/launch/remote/helper/requests.ts'
import { serveRequests } from '../../../../src/cli/launch/remote/helper/serve.ts'
import { Host } from '../../../../src/cli/launch/remote/host.ts'
import { fetchFiles, hasResults, removeFolder, stateOf } from '../../../../src/cli/launch/remote/peer-folder.ts'
import { programFor } from '../../../../src/cli/launch/remote/program.ts'
import { ownVersion } from '../../../../src/shared/system/version.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { OWN_PROGRAM, putProgram } from '../fake-launcher.ts'

vi.mock('../../../../src/cli/launch/remote/program.ts', async (real) => ({
  ...(await real<object>()),
  programFor: vi.fn(),
}))

const OLD_RELEASE = '#!/bin/sh\necho "unknown command" >&2\nexit 2\n'

class ThisMachine extends Host {
  readonly cache = tempFolder()
  readonly scripts: ChildProcess[] = []

  protected spawn([program = '', ...args]: readonly string[]): ChildProcess {
    const script = spawn(program, args, { env: { PATH: process.env.PATH, XDG_CACHE_HOME: this.cache } })
    this.scripts.push(script)
    return script
  }

  isDisconnect = (): boolean => false
  reach = async (): Promise<string> => ''
}

/** A host with the folder of a peer that has ended. Its log has the keys in another order than a node's. */
function hostWith(build?: string, program?: string) {
  const host = new ThisMachine('h1')
  onTestFinished(() => host.close())
  const folder = path.join(putProgram(host.cache, build, program), 'run@20270101T000000Z@h1')
  mkdirSync(folder)
  writeFileSync(`${folder}/log.jsonl`, '{"unilateral":false,"status":"completed","plan":1,"event":"run.finished"}\n')
  return { host, name: 'h1', folder }
}

function listenToWarnings(): () => string {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  return () => write.mock.calls.join('').replace(/\s+/g, ' ')
}

it('one process answers all requests, and has ended when its host is closed', async () => {
  const at = hostWith()
  const [large, out] = [Buffer.alloc(1_000_001, '\n{\0'), tempFolder()]
  writeFileSync(`${at.folder}/large`, large)
  writeFileSync(`${at.folder}/empty`, '')

  expect([await stateOf(at), await hasResults(at)]).toEqual(['decided', 'no'])
  await fetchFiles(at, ['*'], (name) => path.join(out, name))
  await removeFolder(at.host, at.folder)
  expect(await stateOf(at)).toBe('gone')
  await at.host.close()

  expect(readdirSync(out)).toEqual(['empty', 'large', 'log.jsonl'])
  expect(readFileSync(`${out}/large`).equals(large)).toBe(true)
  expect(at.host.scripts.map(({ exitCode }) => exitCode)).toEqual([0])
})

it('an idle helper gives its session to another script, and the next request starts a new one', async () => {
  const at = hostWith()
  await stateOf(at)
  await at.host.run('true')
  await vi.waitUntil(() => at.host.scripts[0]?.exitCode === 0, 10_000)
  expect([await stateOf(at), at.host.scripts.length]).toEqual(['decided', 3])
})

it('a request that waits holds up no other, and its helper ends with its connection', async () => {
  const at = hostWith()
  const peer = spawn('sh', ['-c', 'trap "" USR2; echo; read line'], { cwd: at.folder })
  onTestFinished(() => void peer.kill('SIGKILL'))
  await once(peer.stdout, 'data')
  writeFileSync(`${at.folder}/pid`, `${peer.pid}\n${hostname()}\n`)
  writeFileSync(`${at.folder}/log.jsonl`, '{"event":"plan.accepted"}\n')

  const aborted = askHelper(at.host, { type: 'abort', folder: at.folder, reason: 'enough', waitMs: 3_600_000 })
  await vi.waitUntil(() => existsSync(`${at.folder}/abort.txt`), 20_000)
  expect(await stateOf(at)).toBe('working')

  at.host.scripts[0]?.stdin?.end()
  await expect(aborted).rejects.toThrow('the connection ended')
})

it('a helper that gets no request ends, because a network that fails closes nothing', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const ended = vi.fn()
  void serveRequests(new PassThrough(), new PassThrough(), false).then(ended)

  await vi.advanceTimersByTimeAsync(IDLE_MS - 1)
  expect(ended).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(1)
  expect(ended).toHaveBeenCalled()
})

it('a build that does not run is passed over', async () => {
  const at = hostWith()
  putProgram(at.host.cache, `${ownVersion()}-other-cpu`, '\x7fELF\0')
  expect([await stateOf(at), at.host.scripts.length]).toEqual(['decided', 1])
})

it('a host whose run another release has started gets the program', async () => {
  const [at, said] = [hostWith('0.1.0-old', OLD_RELEASE), listenToWarnings()]
  const file = path.join(tempFolder(), 'program')
  writeFileSync(file, OWN_PROGRAM)
  vi.mocked(programFor).mockResolvedValue({ file, version: `${ownVersion()}-copied` })

  expect(await stateOf(at)).toBe('decided')
  expect(said()).toContain('Copying the program')
})

it('if it cannot get the program, the user is told why, and its files stay', async () => {
  const [at, said] = [hostWith('0.1.0-old', OLD_RELEASE), listenToWarnings()]
  vi.mocked(programFor).mockRejectedValue(new Error('There is no program for linux-x64'))

  expect(await stateOf(at)).toBe('unknown')
  await expect(removeFolder(at.host, at.folder)).rejects.toThrow('cannot remove')
  expect(said()).toMatch(/files stay: There is no program for linux-x64.*release that has started the run/)
  expect(existsSync(`${at.folder}/log.jsonl`)).toBe(true)
})

it('a home that is not mounted proves no end, and gets no program', async () => {
  const at = hostWith()
  vi.mocked(programFor).mockClear()
  rmSync(path.dirname(at.folder), { recursive: true })
  expect(await stateOf(at)).toBe('unknown')

  await at.host.close()
  rmSync(`${at.host.cache}/paceline`, { recursive: true })
  expect([await stateOf(at), readdirSync(at.host.cache)]).toEqual(['unknown', []])
  expect(programFor).not.toHaveBeenCalled()
})
