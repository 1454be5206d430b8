/** What the tasks of srun tell each other about the folders that stay. test/hosts/srun.test.ts runs whole tasks. */

import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { shareRemoval } from '../../../../src/cli/launch/slurm/other-nodes.ts'
import { hearNews, type Line, tellNews } from '../../../../src/cli/launch/slurm/removal-news.ts'
import { NO_RESULTS, newAftermath } from '../../../../src/cli/session/outcome.ts'
import { freePort } from '../servers/real-servers.ts'

async function newLine(): Promise<Line> {
  return { port: await freePort(), secret: Buffer.from('key'), patienceMs: 30_000 }
}

it('a task tries again while the agent still has the port', async () => {
  const line = await newLine()
  const agent = createServer((socket) => socket.destroy()).listen(line.port)
  const told = tellNews({ name: 'b', left: ['/a\tfolder\n'] }, '127.0.0.1', line)
  await once(agent, 'connection')
  await once(agent.close(), 'close')

  expect(await hearNews(['b'], line)).toEqual(new Map([['b', ['/a\tfolder\n']]]))
  await told
})

it('a task with another key is not heard', async () => {
  const line = await newLine()
  const told = tellNews({ name: 'b', left: [] }, '127.0.0.1', {
    ...line,
    secret: Buffer.from('other'),
    patienceMs: 600,
  })

  const quit = new AbortController()
  void told.then(() => quit.abort())

  expect(await hearNews(['b'], { ...line, quit: quit.signal })).toEqual(new Map())
})

it('the wait for a silent task ends', async () => {
  expect(await hearNews(['b'], { ...(await newLine()), patienceMs: 10 })).toEqual(new Map())
})

it.for(['the user quits', 'the port is taken'])('a node that has not told may have the folder: %s', async (why) => {
  const { port, secret } = await newLine()
  if (why === 'the port is taken') {
    const other = createServer().listen(port)
    onTestFinished(() => void other.close())
  }
  const agents = ['n1', 'n2'].map((name) => ({ name, target: name }))
  const end = { ...NO_RESULTS, is: 'ended', status: 'completed', reason: '', exit: 0 } as const
  const aftermath = newAftermath()
  const quit = why === 'the user quits' ? AbortSignal.abort() : undefined

  const tasks = { own: 'n1', agents, ownFolders: ['/data/paceline-run'], port, secret }
  await shareRemoval(tasks, { end, left: Promise.resolve([]), aftermath, quit })

  expect(aftermath).toMatchObject({
    isRemoved: false,
    left: [{ folder: 'file:///data/', names: ['paceline-run/'] }],
    data: [expect.stringContaining('No word has come from n2'), '  rm -rf /data/paceline-run'],
  })
})
