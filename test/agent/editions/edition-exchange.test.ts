import { expect, it, vi } from 'vitest'
import { EditionExchange } from '../../../src/agent/editions/edition-exchange.ts'
import { witnessesOf } from '../../../src/agent/editions/witnesses.ts'
import { decodeReport } from '../../../src/results/reports/stage-report.ts'
import type { StageResult } from '../../../src/work/types.ts'
import { draftOf, finalOf, runOf, toldOf, workIn } from '../../results/made-up-editions.ts'
import { sampleOf } from '../../results/operations.ts'
import { statsOf } from '../../results/samples.ts'

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at + 1}`)

/** Agent 1 publishes, and all listen. */
function networkOf(agents: number) {
  const { start, releases } = runOf(namesOf(agents))
  const cutOff = new Set<string>()
  const sent: string[] = []
  const all = new Map<string, EditionExchange>()
  for (const { peer: from, name } of start.members) {
    const send = (to: string, text: string): void => {
      sent.push(text)
      if (!cutOff.has(to)) all.get(to)?.receive(from, JSON.parse(text))
    }
    all.set(from, new EditionExchange({ start, self: { peer: from, name }, send }))
  }

  let before = 0
  const publish = (second: number, more: Partial<StageResult> = {}): void => {
    const { content, recent } = draftOf(second, before)
    all.get('peer-1')?.publish(1, { ...content, result: { ...content.result, ...more } }, recent)
    before = second
  }
  const heldBy = (name: string) => all.get(`peer-${name}`)?.editions.reports(start).map(workIn)
  return { start, releases, all, cutOff, sent, publish, heldBy }
}

it('all of 12 agents are witnesses, and of more only three that are no neighbours', () => {
  expect(witnessesOf('5', namesOf(12), () => true)).toHaveLength(11)
  expect(witnessesOf('13', namesOf(13), () => true)).toEqual(['3', '7', '10'])
  expect(witnessesOf('1', namesOf(32), () => true)).toEqual(['9', '17', '25'])
  expect(witnessesOf('1', namesOf(32), (name) => Number(name) < 4)).toEqual(['2', '3'])
})

it.each([5, 400])('a witness that was cut off until second %i catches up, and then gets each sample once', (second) => {
  const { cutOff, sent, publish, heldBy } = networkOf(2)
  publish(2)
  cutOff.add('peer-2')
  publish(second)
  cutOff.clear()
  for (const later of [1, 2, 3]) publish(second + later)

  expect(heldBy('2')).toEqual([`1: ${10 * (second + 3)} gets, ${second + 3} samples`])
  expect(JSON.parse(sent.at(-1) ?? '').edition.samples).toEqual({ count: second + 2, recent: [expect.anything()] })
})

it('the agent that replaces a lost witness gets all samples with its first edition', () => {
  const { all, publish, heldBy } = networkOf(13)
  publish(300)
  expect(heldBy('5')).toEqual([])
  all.get('peer-1')?.noteLost(['peer-4'])
  publish(301)
  expect(heldBy('5')).toEqual(['1: 3010 gets, 301 samples'])
})

it('the first edition with wrong data goes to all agents', () => {
  const { sent, publish } = networkOf(13)
  const failures = [{ op: 'get', reason: 'wrong', class: 'wrong_data', count: 1 }] as const
  publish(1, { failures })
  publish(2, { failures })
  expect(sent).toHaveLength(12 + 3)
})

it('with 12 agents and a wide histogram, the 23 copies of the busiest agent have less than 100 KB', () => {
  const { sent, publish } = networkOf(12)
  const latencies = Array.from({ length: 100_000 }, (_, at) => 10 ** (4 + 6 * Math.abs(Math.sin(at * at))))
  const stats = [statsOf('get', latencies)]
  publish(2, { stats })
  expect(23 * (stats[0]?.histogram.length ?? 0)).toBeGreaterThan(100_000)
  expect(23 * (sent[0]?.length ?? 0)).toBeLessThan(100_000)
  const { result } = decodeReport(JSON.parse(sent[0] ?? '').edition.payload)
  expect(result.soFar?.roundedShare).toBeLessThan(0.032)
})

it('ten samples a second take no more traffic than two, and keep their work and their highest latency', () => {
  const { start, all, sent } = networkOf(12)
  const { content } = draftOf(2)
  const tenths = Array.from({ length: 10 }, (_, at) => ({
    from: at / 10,
    ...sampleOf((at + 1) / 10, [1e5, 3e6, at === 4 ? 5e8 : 2e7]),
  }))
  all.get('peer-1')?.publish(1, content, tenths)
  expect(JSON.stringify(JSON.parse(sent[0] ?? '').edition.samples).length).toBeLessThan(450)

  const [first] = decodeReport(all.get('peer-2')?.editions.reports(start)[0]?.payload ?? '').result.perf
  expect(first).toMatchObject({ ops: 24, second: 0.8, maxNs: tenths[4]?.maxNs })
})

it('the final report follows while the barrier stays open, and a release frees it for good', async () => {
  const { start, all, releases, publish, heldBy } = networkOf(2)
  const final = finalOf('1', 3)
  publish(2)
  all.get('peer-1')?.publishFinal(final, decodeReport(final.payload), 0)
  expect(heldBy('2')).toEqual(['1: 20 gets, 2 samples'])
  await vi.waitFor(() => expect(heldBy('2')).toEqual(['1: 30 gets, 3 samples']), 30_000)

  all.get('peer-2')?.note(releases[0] ?? start)
  all.get('peer-2')?.receive('peer-1', { uid: start.plan.uid, edition: toldOf('1', 2) })
  expect(heldBy('2')).toEqual([])
})

it('an edition of another plan, of a stranger or in the name of another agent changes nothing', () => {
  const { start, all, heldBy } = networkOf(3)
  const { uid } = start.plan
  const witness = all.get('peer-2')
  witness?.receive('peer-1', { uid: 'other', edition: toldOf('1', 1) })
  witness?.receive('peer-9', { uid, edition: toldOf('9', 1) })
  witness?.receive('peer-3', { uid, edition: toldOf('1', 1) })
  witness?.receive('peer-1', { uid, edition: { ...toldOf('1', 1), sequence: 3 } })
  expect(heldBy('2')).toEqual([])
})
