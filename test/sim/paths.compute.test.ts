/** Stuck messages, slow links, broken paths and splits: when a barrier ends, and what its reason says. paths.ts has random histories. */

import { expect, it } from 'vitest'
import { describeEnding, type Input, type Policy } from '../../src/barrier/mod.ts'
import { barrierSpec, planOf } from '../barrier/plans.ts'
import type { Proc } from './proc.ts'
import { Rehearsal } from './rehearsal.ts'

const STAGE_MS = 10_000

interface Setting {
  readonly policy?: Policy
  readonly isLeased?: boolean
}

/** Agents under the default barrier of a counted stage, which have just begun the first of two. */
function running(count: number, chars = 10_000, { policy = 'all_or_nothing', isLeased = false }: Setting = {}) {
  const show = new Rehearsal({ count, chars, stageMs: () => STAGE_MS, hasFaultyPaths: true })
  const barrier = barrierSpec(policy, { lostAfterMs: 60_000, untimed: true, barrierTimeoutMs: 120_000 })
  const spec = planOf({ submission: 'p', stages: 2, barrier, agents: count })
  const leader = show.start({ ...spec, stages: spec.stages.map((stage) => ({ ...stage, isLeased })) })
  const followers = show.others(leader)
  const since = show.cluster.now
  const endOf = ({ host }: Proc, withinMs = 150_000) => {
    const find = () => show.seen.find((one) => one.host === host && one.output.type === 'plan_finished')
    show.until(withinMs, () => find() !== undefined)
    const output = find()?.output
    const reason = output?.type === 'plan_finished' ? describeEnding(output.ending) : ''
    return { ...output, reason, seconds: Math.round(((find()?.at ?? 0) - since - STAGE_MS) / 1000) }
  }
  return { show, leader, followers, last: followers.at(-1) as Proc, endOf }
}

it('a member whose report is stuck is lost after 60 s, and the reason names the trial of its path', () => {
  const { show, leader, last, endOf } = running(3)
  show.cluster.narrows.loseLarge(last.host, leader.host)
  show.cluster.arrive(leader, { type: 'path_tried', peer: last.member.peer, largePackets: 'lost' })
  const end = endOf(leader)
  expect(end).toMatchObject({
    reason: `all_or_nothing: c was lost (its report didn't reach a for 60 s; a trial shows that the path loses large packets: check its MTU)`,
  })
  expect(end.seconds).toBeLessThan(64)
})

it('a leader whose host loses large packets leaves, and the others blame it', () => {
  const { show, leader, followers, last, endOf } = running(5)
  for (const { host } of followers) show.cluster.narrows.loseLarge(host, leader.host)
  const end = endOf(last)
  expect(end).toMatchObject({
    status: 'aborted',
    reason: "all_or_nothing: a left (large messages didn't pass between it and most other agents for 60 s)",
  })
  expect(end.seconds).toBeLessThan(70)
  expect(endOf(leader)).toMatchObject({ status: 'quorum_lost', reason: expect.stringContaining('a and b, c, d, e') })
})

it('a member whose report is stuck gets no more leases, so the majority goes on', () => {
  const { show, leader, last, endOf } = running(3, 10_000, { policy: 'majority', isLeased: true })
  show.cluster.narrows.loseLarge(last.host, leader.host)
  expect(endOf(leader)).toMatchObject({ status: 'completed' })
  expect(show.exclusions()).toEqual(['c at 1: dead'])
})

it('a new leader does without a value that its only holder cannot send', () => {
  // The reports are small, and the release is large.
  const { show, leader, followers, last, endOf } = running(5, 1000, { policy: 'majority' })
  const { cluster } = show
  for (const { host } of followers) cluster.narrows.loseLarge(leader.host, host)
  cluster.run(cluster.now + STAGE_MS + 2000)
  // The former leader's vote is always among the first, because two other members answer late.
  const [next, , ...slow] = followers as [Proc, Proc, Proc, Proc]
  cluster.watchers.push({
    booted: () => undefined,
    fed: () => undefined,
    carried: (_, output) => {
      if (output.type !== 'send' || output.message.type !== 'vote' || output.message.inFull) return
      for (const proc of slow) cluster.pause(proc)
      cluster.after(50, () => slow.map((proc) => cluster.resume(proc)))
    },
  })
  cluster.feed(next, handoverBy(leader, cluster.statusOf(next).term))
  expect(endOf(last)).toMatchObject({ status: 'completed' })
  expect(show.elections()).toHaveLength(2)
})

function handoverBy({ member: { peer, incarnation } }: Proc, term: number): Input {
  return { type: 'message', from: peer, incarnation, message: { type: 'handover', ballot: { term, peer } } }
}

it('releases of 28 MB on a link that needs five minutes for each lose nobody', () => {
  const { show, leader, last, endOf } = running(7, 4_000_000)
  for (const { host } of show.others(last)) {
    show.cluster.narrows.slowDown(host, last.host, { charsPerMs: 90, isOvertaken: false, freeAt: 0, charsMax: 36e6 })
  }
  expect([endOf(leader, 3_600_000), endOf(last, 3_600_000)]).toMatchObject([
    { status: 'completed' },
    { status: 'completed' },
  ])
  expect(endOf(leader).seconds).toBeGreaterThan(300)
})

it.each(['leader', 'member'])('a pause of the %s does not count as the time of a stuck report', (who) => {
  const { show, leader, last, endOf } = running(3)
  const { cluster } = show
  cluster.narrows.loseLarge(last.host, leader.host)
  cluster.run(cluster.now + STAGE_MS + 20_000)
  const paused = who === 'leader' ? [leader, ...show.others(leader)] : [last]
  for (const proc of paused) cluster.pause(proc)
  cluster.run(cluster.now + 45_000)
  cluster.narrows.repair()
  for (const proc of paused) cluster.resume(proc)
  expect(endOf(leader)).toMatchObject({ status: 'completed' })
})

it.each([3, 150])('the reason names both ends of a broken path, among %i agents', (count) => {
  const { show, leader, followers, endOf } = running(count, 0)
  // It is the last in line for an election.
  const victim = followers.toSorted((a, b) => (a.member.peer < b.member.peer ? -1 : 1)).at(-1) as Proc
  show.cut([leader, victim], [leader, victim])
  const words = `${victim.host} was lost \\(no answer to ${leader.host} for 6\\d s, although other agents heard it`
  expect(endOf(leader)).toMatchObject({ reason: expect.stringMatching(words) })
})

it.each([5, 60])('in a split of %i agents, each side counts those that answer, and names only the others', (count) => {
  const { show, leader, followers, endOf } = running(count, 0)
  const minority = followers.filter((_, at) => at % 5 < 2)
  const majority = show.cluster.live().filter((proc) => !minority.includes(proc))
  show.cut(minority, majority)
  show.cut(majority, minority)
  show.cluster.run(show.cluster.now + 12_000)

  for (const proc of minority) {
    const missing = show.cluster.statusOf(proc).leaderless?.missing.map(({ name }) => name)
    expect(missing?.toSorted()).toEqual(majority.map(({ host }) => host).toSorted())
  }
  const words = `; ${majority.length} of ${count} members answer, but not `
  expect(endOf(leader)).toMatchObject({ reason: expect.stringContaining(words) })
})
