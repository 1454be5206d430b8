import { mkdirSync, statSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { ownFilesOf, placeIn } from '../../../../src/cli/launch/remote/leave-hosts.ts'
import { fetchFiles } from '../../../../src/cli/launch/remote/peer-folder.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { FakeHost } from '../fake-launcher.ts'

const thisMachine = new FakeHost('a', '', () => null)

it('a plan with private texts stays private when it is fetched from a host', async () => {
  const [folder, out] = [tempFolder(), tempFolder()]
  const files = ['plain/plan.yaml', 'private/plan-shown.yaml', 'private/plan.yaml']
  for (const file of files) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true })
    writeFileSync(path.join(folder, file), 'name: a\n')
  }

  await fetchFiles({ host: thisMachine, name: 'a', folder }, ['*/*'], (name) => path.join(out, name))

  const modeOf = (...file: string[]): number => statSync(path.join(...file)).mode & 0o777
  const usual = modeOf(folder, 'plain/plan.yaml')
  expect(files.map((file) => modeOf(out, file))).toEqual([usual, usual, 0o600])
})

it('so does the output of commands, with its folder', async () => {
  const [folder, out] = [tempFolder(), tempFolder()]
  mkdirSync(path.join(folder, 'results/a/private'), { recursive: true })
  writeFileSync(path.join(folder, 'results/a/private/01_login_a.txt'), 'hello\n')
  const at = { host: thisMachine, name: 'a', folder }

  await fetchFiles(at, ownFilesOf(at), placeIn(out, at))

  const modes = ['private', 'private/01_login_a.txt'].map((name) => statSync(path.join(out, name)).mode & 0o777)
  expect(modes).toEqual([0o700, 0o600])
})
