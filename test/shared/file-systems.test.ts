/** The table of file systems, and what depends on it. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { skipsCache } from '../../src/io/engine/meters/touches/places.ts'
import { optionsAboutLimits } from '../../src/io/stores/mounts.ts'
import { FILE_SYSTEM_KINDS, FILE_SYSTEMS } from '../../src/shared/file-systems.ts'
import { type Mount, mountsIn } from '../../src/shared/mount-table.ts'
import { tempFolder } from '../io/helpers.ts'

const mount = (type: string, options = 'rw'): Mount => mountsIn(`1 0 0:9 / /mnt rw - ${type} - ${options}`)[0] as Mount

it('the manual names each kind, and each option that breaks a promise', () => {
  const page = readFileSync(new URL('../../docs/guide/files.md', import.meta.url), 'utf8')
  const options = FILE_SYSTEM_KINDS.flatMap(({ limits = {} }) => Object.values(limits)).flatMap(
    (limit) => limit.with ?? [],
  )

  expect([...Object.keys(FILE_SYSTEMS), ...options].filter((word) => !page.includes(word.replace(/=.*/, '')))).toEqual(
    [],
  )
})

it.each([
  ['stat', 'lustre', false],
  ['stat', 'beegfs', true],
  ['list', 'lustre', false],
  ['setattr', 'lustre', true],
  ['setattr', 'unheard-of', false],
])('a direct %s on %s is known to reach the server: %s', (op, type, isKnown) => {
  expect(skipsCache(op, true, mount(type))).toBe(isKnown)
})

it('reports only the options that limits depend on, and the settings of the right BeeGFS client', () => {
  const proc = tempFolder()
  for (const value of [0, 1]) {
    mkdirSync(`${proc}/beegfs/${value}`, { recursive: true })
    writeFileSync(`${proc}/beegfs/${value}/config`, `cfgFile = /etc/${value}.conf\ntuneUseGlobalFileLocks = ${value}\n`)
  }

  expect(optionsAboutLimits(mount('lustre', 'rw,localflock,user_principal=x'))).toEqual(['localflock'])
  expect(optionsAboutLimits(mount('beegfs', 'cfgFile=/etc/1.conf'), proc)).toEqual(['tuneUseGlobalFileLocks=1'])
  expect(optionsAboutLimits(mount('beegfs'), proc)).toEqual([])
})
