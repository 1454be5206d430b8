import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it } from 'vitest'
import { markOwner, takeOverFormer, wasTakenOver } from '../../../src/results/folder/former.ts'
import type { Post } from '../../../src/work/channel/topic.ts'
import { ledgerTopic } from '../../../src/work/kinds/integrity/topic.ts'
import { tempFolder } from '../../io/helpers.ts'
import { ledgerOf } from '../../io/kinds/integrity/sample-ledger.ts'

it('each process takes over the folder, the logs and the heard states of the one before it, and nothing of other agents', async () => {
  const out = tempFolder()
  const posts: Post[] = []
  const start = async (second: number, agent: string, planId = 'plan'): Promise<string> => {
    const dir = path.join(out, `run-1-20260101T00000${second}Z`)
    mkdirSync(path.join(dir, 'agents', agent), { recursive: true })
    await markOwner(dir, { planId, agent })
    await takeOverFormer({ dir, addPost: (post) => posts.push(post) }, { planId, agent })
    writeFileSync(path.join(dir, 'agents', agent, 'op_log.tsv.zst'), '')
    return dir
  }
  const others = [await start(1, 'a'), await start(2, 'b', 'an earlier run')]
  const heard = { [ledgerTopic.state?.keptAs ?? '']: [ledgerOf('b', 7)], actions: [] }
  writeFileSync(path.join(await start(3, 'b'), 'failover.json'), JSON.stringify(heard))
  await start(4, 'b')
  const last = await start(5, 'b')
  expect(readdirSync(out)).toEqual([...others, last].map((dir) => path.basename(dir)))
  expect(readdirSync(last)).toEqual(['agents', 'former-1', 'former-2', 'owner.json'])
  expect(readdirSync(path.join(last, 'former-1'))).toContain('failover.json')
  expect(readdirSync(path.join(last, 'agents/b'))).toEqual(['op_log.1.tsv.zst', 'op_log.2.tsv.zst', 'op_log.tsv.zst'])
  expect(posts).toEqual([{ topic: ledgerTopic.name, message: ledgerOf('b', 7) }])
})

it('a process that wakes up after it was replaced leaves nothing beside the folder of its successor', async () => {
  const out = tempFolder()
  const owner = { planId: 'plan', agent: 'a' }
  const [former, next] = [path.join(out, 'run-1-20260101T000001Z'), path.join(out, 'run-1-20260101T000002Z')]
  const saveHeard = async () => {
    mkdirSync(former, { recursive: true })
    writeFileSync(path.join(former, 'failover.json'), '{}')
  }
  for (const dir of [former, next]) await markOwner(dir, owner)
  expect(await wasTakenOver({ dir: former, saveHeard }, owner)).toBe(false)
  await takeOverFormer({ dir: next, addPost: () => {} }, owner)
  expect(await wasTakenOver({ dir: former, saveHeard }, owner)).toBe(true)
  expect(readdirSync(out)).toEqual([path.basename(next)])
  expect(readdirSync(next)).toEqual(['former-1', 'owner.json'])
})

it("a process that wakes up can't append to the logs that it has open", async () => {
  const out = tempFolder()
  const owner = { planId: 'plan', agent: 'a' }
  const [former, next] = [path.join(out, 'run-1-20260101T000001Z'), path.join(out, 'run-1-20260101T000002Z')]
  for (const dir of [former, next]) await markOwner(dir, owner)
  mkdirSync(path.join(former, 'agents/a'), { recursive: true })
  const logs = ['failover-1.jsonl', 'agents/a/op_log.tsv.zst'].map((name) => openSync(path.join(former, name), 'a'))
  for (const log of logs) writeFileSync(log, 'before')
  await takeOverFormer({ dir: next, addPost: () => {} }, owner)
  for (const log of logs) {
    writeFileSync(log, ' and after')
    closeSync(log)
  }
  for (const name of ['former-1/failover-1.jsonl', 'agents/a/op_log.1.tsv.zst'])
    expect(readFileSync(path.join(next, name), 'utf8')).toBe('before')
})
