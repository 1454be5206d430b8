import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3'
import { describe, expect, it } from 'vitest'
import { parsePlan } from '../../../../src/cli/mod.ts'
import { patternsOf } from '../../../../src/work/objects/glob.ts'
import type { StageResult } from '../../../../src/work/types.ts'
import { allowing, context, countOf, isData, op, runStage, startEngine, tempFolder } from '../../helpers.ts'
import { engineOfEachTest, type Place, sdk, startStorage } from '../../stores/s3-servers.ts'

/** A folder that a plan names, and another one that the same text would match if it were a pattern. */
const FOLDERS = [
  ['Why?', 'Why1'],
  ['a*', 'abc'],
  ['**', 'x'],
  ['[ab] {c,d}', 'a c'],
] as const

interface Storage {
  readonly root: string
  readonly engine: Parameters<typeof runStage>[0]
  write(name: string): Promise<void>
  /** All objects, without the root folder. */
  names(): Promise<string[]>
}

function onDisk(): Storage {
  const folder = tempFolder()
  return {
    root: `file://${folder}`,
    engine: startEngine(allowing(folder)),
    async write(name) {
      mkdirSync(`${folder}/${name.slice(0, name.lastIndexOf('/'))}`, { recursive: true })
      writeFileSync(`${folder}/${name}`, 'somebody else wrote this')
    },
    async names() {
      const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
      const files = entries.filter((entry) => entry.isFile())
      return files
        .map(({ parentPath, name }) => `${parentPath}/${name}`.slice(folder.length + 1))
        .filter(isData)
        .sort()
    },
  }
}

const onS3 = engineOfEachTest()

async function inBucket(): Promise<Storage> {
  const place: Place = await startStorage()
  const client = sdk(place)
  const prefix = place.base.slice(`s3://${place.bucket}/`.length)
  return {
    root: place.base.slice(0, -1),
    engine: onS3,
    async write(name) {
      await client.send(new PutObjectCommand({ Bucket: place.bucket, Key: prefix + name, Body: 'twelve bytes' }))
    },
    async names() {
      const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: place.bucket, Prefix: prefix }))
      return Contents.map(({ Key = '' }) => Key.slice(prefix.length))
        .filter(isData)
        .sort()
    },
  }
}

/** Runs the stages of a plan one after another. */
async function runPlan({ engine }: Storage, text: string): Promise<StageResult[]> {
  const results: StageResult[] = []
  for (const [at, stage] of parsePlan(text, 'plan.yaml').stages.entries()) {
    results.push(await runStage(engine, stage.workFor('agent-1'), context({ sequence: at + 1 })))
  }
  return results
}

describe.each([
  ['a disk', onDisk],
  ['S3', inBucket],
])('a folder on %s', (_, open) => {
  it.each(FOLDERS)('called %s is not a pattern that also means %s', async (folder, beside) => {
    const storage = await open()
    const others = [`${beside}/prepared-00000000.dat`, `${beside}/theirs`]
    for (const name of [...others, `${folder}/theirs`]) await storage.write(name)
    const ran = await runPlan(
      storage,
      `
target: "${storage.root}/${folder}/"
concurrency: 2
prepare: { ensure_objects: [{ count: 40, object_size: 5000 }] }
workload:
  - { op: get, path: "prepared-*", weight: 20 }
  - { op: put, path: "new-*", object_size: 3000, weight: 20 }
  - { op: stat, path: "*", weight: 20 }
  - { op: list, path: "", weight: 20 }
  - { op: delete, path: "prepared-0000003?.dat", weight: 20 }
distributed:
  stages:
    - { name: check, order: 1, type: validation }
    - { name: make, order: 2, type: prepare }
    - { name: work, order: 3, type: hybrid, expected_tasks: 40 }
    - { name: clean, order: 4, type: cleanup }
`,
    )
    expect(ran.map(({ status, reason }) => [status, reason])).toEqual(ran.map(() => ['ok', '']))
    const [, , worked] = ran
    for (const name of ['get', 'put', 'stat', 'list', 'delete'] as const) {
      expect(worked && countOf(worked, name), name).toMatchObject({ errors: 0, count: expect.any(Number) })
      expect(worked && countOf(worked, name).count, name).toBeGreaterThan(0)
    }
    expect(await storage.names()).toEqual([...others, `${folder}/theirs`].sort())
    // This plan didn't prepare it, so it has to be listed.
    const [deleted] = await runPlan(
      storage,
      `
target: "${storage.root}/${folder}/"
concurrency: 2
workload: [{ op: delete, path: "*" }]
distributed: { stages: [{ name: empty, order: 1, type: hybrid, expected_tasks: 10 }] }
`,
    )
    expect(deleted?.objects.deleted).toBe(1)
    expect(await storage.names()).toEqual([...others].sort())
  })
})

it('an op is refused if its URIs do not end with its pattern', () => {
  expect(() => patternsOf(op('delete', 'file:///a/b/', { pattern: '*' }))).toThrow("doesn't end with *")
})
