/** On a mounted bucket, reads and puts work, and other phases are refused with a line that does. Needs root, gcc and libfuse3-dev. */

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { pacelineArguments } from '../docs/pages.ts'
import { isRoot, objectSet, onCleanup, op, operations, prepare, tempFolder } from '../io/helpers.ts'
import { CHOOSERS, hasStrace, traceStages } from '../io/traced-stages.ts'
import { Cluster } from './cluster.ts'

const canMount = isRoot && hasStrace && existsSync('/dev/fuse') && existsSync('/usr/include/fuse3')

function mountBucket(): { folder: string; bucket: string } {
  const [folder, bucket, program] = [tempFolder(), tempFolder(), `${tempFolder()}/bucket-mount`]
  execFileSync('gcc', [`${import.meta.dirname}/../io/bucket-mount.c`, '-I/usr/include/fuse3', '-lfuse3', '-o', program])
  execFileSync(program, [folder], { env: { BUCKET: bucket }, stdio: 'ignore' })
  onCleanup(() => execFileSync('umount', ['-l', folder]))
  return { folder, bucket }
}

describe.skipIf(!canMount)('on a mounted bucket (needs root)', () => {
  it.each(CHOOSERS)('%s writes, replaces and reads a large file of an odd size', (_, flags) => {
    const { folder, bucket } = mountBucket()
    const bytes = 2 ** 26 + 100
    const set = objectSet(`direct://${folder}/data/`, { count: 1, size: { kind: 'fixed', bytes } })
    const works = [
      prepare([set], { concurrency: 2 }),
      prepare([set], { concurrency: 2, forceOverwrite: true }),
      operations([op('get', `direct://${folder}/data/*`)], 1, { prepared: [set], verify: true, concurrency: 1 }),
    ]
    const { log } = traceStages({ folder, agents: ['a'], works }, flags, 'fsync')

    expect(log.match(/^fsync\(.*prepared-/gm)).toHaveLength(2)
    expect(statSync(`${bucket}/data/prepared-00000000.dat`).size).toBe(bytes)
    expect(readdirSync(bucket, { recursive: true })).toHaveLength(2)
  })

  it('a line with writes, renames and new times is refused, and the offered line passes', async () => {
    const { folder, bucket } = mountBucket()
    await using cluster = await Cluster.create()
    const refused = cluster.command(`load ${folder} write rename setattr get --size 16KB --count 4 --once`.split(' '))
    expect((await refused.ended).code).toBe(2)
    expect(refused.stderr).toContain('only once and in order')

    const [offer = ''] = refused.stderr.match(/paceline load \S+ put get .*/) ?? []
    const offered = cluster.command(pacelineArguments(offer) ?? [])
    expect((await offered.ended).code, offered.stderr).toBe(0)
    expect(readdirSync(bucket)).toEqual([])
  })
})
