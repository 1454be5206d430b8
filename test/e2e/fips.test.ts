/** A Node in FIPS mode can't encrypt the connections between agents, and says so. */

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { Cluster } from './cluster.ts'

/** Usual builds of Node have no FIPS provider, so this refuses the cipher as one does. */
const FIPS_MODE = `
const crypto = require('node:crypto')
crypto.getFips = () => 1
crypto.createCipheriv = () => {
  throw Object.assign(new Error('digital envelope routines::unsupported'), { code: 'ERR_OSSL_EVP_UNSUPPORTED' })
}
require('node:module').syncBuiltinESMExports()
`

it.each(['load data put --size 4k --count 4 --once', 'node --run-id fips'])('%s names FIPS mode', async (line) => {
  await using cluster = await Cluster.create()
  const preload = path.join(cluster.folder, 'fips.cjs')
  await writeFile(preload, FIPS_MODE)

  const program = cluster.command(line.split(' '), { env: { NODE_OPTIONS: `--require ${preload}` } })
  const { code } = await program.ended
  expect(code, program.stderr).toBe(2)
  expect(program.stderr).toContain('FIPS mode')
})
