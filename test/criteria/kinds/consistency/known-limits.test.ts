/** What a promise says about the known limits of file systems, and of their settings. */

import { expect, it } from 'vitest'
import type { PromiseName, Report } from '../../../../src/work/kinds/consistency/data.ts'
import { summaryOf } from '../../../results/runs.ts'
import { statsOf } from '../../../results/samples.ts'

interface Situation {
  readonly fileSystem?: string
  readonly isMiss?: true
  /** The example of the first agent is a read of a deleted file, or those of both are. */
  readonly readsDeleted?: 'a' | 'both'
  readonly isOneMount?: true
  /** Each agent had this many rounds, and none broke the promise. */
  readonly goodRounds?: number
  readonly areNamed?: true
}

const SMB: Situation = { fileSystem: 'cifs' }

/** Two agents have tested the promise. If one mount is enough to break it, only the second one has the options. */
function runOf(promise: PromiseName, options: string, situation: Situation) {
  const { fileSystem = 'nfs', isMiss, readsDeleted, isOneMount, goodRounds, areNamed } = situation
  const rounds = goodRounds ?? 9
  const agents = ['a', 'b']
  const works = agents.map((agent) => {
    const isOfDeleted = readsDeleted === 'both' || readsDeleted === agent
    const marks = isOfDeleted ? { isOfDeleted } : isMiss && { isMiss }
    const call = { agent, uri: 'file:///b/1', what: 'read', at: 0, ...marks }
    const counts = { rounds, contested: rounds, across: rounds, broken: goodRounds ? 0 : rounds, undecided: 0 }
    const examples = goodRounds ? [] : [{ what: 'it went wrong', calls: [call] }]
    const tally = { promise, ...counts, examples, error: '', refusal: '' }
    const mount = {
      fileSystem,
      options: ['acdirmax=50', ...(agent === 'b' || marks || goodRounds ? options.split(',') : [])],
    }
    const ways = [{ base: 'file:///a/', host: 'h', through: isOneMount ? 'a' : agent, ...mount }]
    const report: Report = { agent, run: '0123456789ab', serial: 1, isFinal: true, ways, tallies: [tally] }
    return {
      seconds: 10,
      result: { stats: [statsOf('write', [1000])], consistency: [{ ...report, ...(areNamed && { areNamed }) }] },
    }
  })
  const plan = 'target: /tmp/x\nstages: [{ type: consistency, duration: 10s }]\n'
  const { checks, verdict } = summaryOf(plan, [works], { agents })
  return { check: checks.find(({ name }) => name === promise), verdict }
}

function checkOf(promise: PromiseName, options: string, situation: Situation) {
  const { check, verdict } = runOf(promise, options, situation)
  expect([check?.result, verdict]).toEqual(['broken', 'not_met'])
  return { text: check?.text, values: check?.causes[0]?.values }
}

it.each<[PromiseName, string, Situation, RegExp]>([
  ['append', 'noac', {}, /NFS never promises this.*--promises/],
  ['flock', 'nolock,local_lock=all', {}, /option nolock keeps locks within one client/],
  ['flock', 'local_lock=flock', {}, /option local_lock=flock /],
  ['range_lock', 'local_lock=posix', {}, /option local_lock=posix /],
  ['delete_stays', 'lookupcache=pos', {}, /Mount with lookupcache=none/],
  ['list_after_write', 'nocto', {}, /option nocto /],
  ['read_after_write', 'local_lock=none', { isMiss: true }, /Mount with lookupcache=positive/],
  ['read_after_write', 'local_lock=none', { isMiss: true, readsDeleted: 'a' }, /Mount with lookupcache=positive/],
  ['read_after_write', 'lookupcache=pos', { readsDeleted: 'both' }, /deleted file.*Mount with lookupcache=none/],
  ['append', 'vers=3.1.1', { fileSystem: 'smb3' }, /SMB mount never promises this/],
  ['range_lock', 'localflock', { fileSystem: 'lustre' }, /option localflock .*Mount with flock/],
  ['flock', 'tuneUseGlobalAppendLocks=1', { fileSystem: 'beegfs' }, /Set tuneUseGlobalFileLocks/],
  ['append', 'tuneUseGlobalFileLocks=1', { fileSystem: 'beegfs' }, /Set tuneUseGlobalAppendLocks/],
  ['delete_stays', 'dentry_max_age_positive=1000', { fileSystem: 'wekafs' }, /names for a second/],
  ['flock', 'nobrl', SMB, /option nobrl /],
  ['range_lock', 'nobrl', SMB, /option nobrl /],
  ['read_after_write', 'LookupCacheEnabled=1', { ...SMB, isMiss: true }, /Write 0 to \S+LookupCacheEnabled/],
  ['delete_stays', 'closetimeo=5', SMB, /closetimeo=5.*Mount with closetimeo=0/],
])('%s with %s stays broken, and names the known limit', (promise, options, situation, sentence) => {
  expect(checkOf(promise, options, situation).text).toMatch(sentence)
})

it.each<[string, PromiseName, string, Situation]>([
  ['locks that go to the server', 'flock', 'local_lock=none', {}],
  ['an option for the other kind of lock', 'range_lock', 'local_lock=flock', {}],
  ['old contents', 'read_after_write', 'local_lock=none', {}],
  ['old contents beside a deleted file', 'read_after_write', 'local_lock=none', { readsDeleted: 'a' }],
  ['a deleted file without a cache of names', 'read_after_write', 'lookupcache=none', { readsDeleted: 'both' }],
  ['a miss that no cache explains', 'read_after_write', 'lookupcache=pos', { isMiss: true }],
  ['a promise that no option changes', 'exclusive_create', 'nolock,nocto', {}],
  ['another file system', 'append', 'nolock', { fileSystem: 'ceph' }],
  ['an option of another protocol', 'flock', 'nobrl', {}],
  ['old contents on SMB', 'read_after_write', 'LookupCacheEnabled=1', SMB],
  ['a miss on SMB without its cache', 'read_after_write', 'LookupCacheEnabled=0', { ...SMB, isMiss: true }],
  ['a deleted file that SMB has closed at once', 'delete_stays', 'closetimeo=0', SMB],
  ['one mount', 'append', 'nolock', { isOneMount: true }],
])('no known limit excuses %s', (_, promise, options, situation) => {
  const { values } = checkOf(promise, options, situation)
  expect(values).toHaveProperty('broken')
  expect(values).not.toHaveProperty('knownLimit')
})

it.each<[PromiseName, string, number, RegExp]>([
  ['append', 'noac,lookupcache=none', 4, /^append is unchecked: 8 rounds between mounts .* NFS never promises this/],
  ['delete_stays', 'nocto', 500, /option nocto /],
  ['delete_stays', 'local_lock=none', 500, /lookupcache=none/],
  ['read_after_write', 'local_lock=none', 4, /lookupcache=positive/],
])('%s with %s is unchecked if the rounds miss its known limit', (promise, options, goodRounds, sentence) => {
  const check = { result: 'unchecked', text: expect.stringMatching(sentence) }
  expect(runOf(promise, options, { goodRounds })).toMatchObject({ check, verdict: 'doubtful' })
  expect(runOf(promise, options, { goodRounds, areNamed: true })).toMatchObject({ check, verdict: 'not_met' })
})

it.each<[PromiseName, string, Situation]>([
  ['delete_stays', 'lookupcache=none', {}],
  ['delete_stays', 'vers=3', {}],
  ['read_after_write', 'lookupcache=pos', {}],
  ['read_after_write', 'local_lock=none', { goodRounds: 50 }],
  ['flock', 'nocto', {}],
  ['append', 'noac', { isOneMount: true }],
])('%s with %s can hold: %o', (promise, options, situation) => {
  expect(runOf(promise, options, { goodRounds: 4, ...situation }).check?.result).toBe('held')
})

it('enough good rounds rule out a limit that only explains', () => {
  const { check } = runOf('delete_stays', 'dentry_max_age_positive=1000', { fileSystem: 'wekafs', goodRounds: 50 })
  expect(check?.result).toBe('held')
})
