/** A deleted name is gone for whoever has heard of that, and it is still gone at the end of the stage. */

import { AGAIN_MS, type Round, type Rule } from '../round.ts'
import { broken, isAnswered, isDone, type Participant, type Reply, type Verdict } from '../verdict.ts'

/** At the end, a listing finds the names that have returned. Up to this many are also read, in case the listing is wrong. */
const SAMPLES_MAX = 32
/** A listing may be late. A name that no read finds only counts if listings keep it for this long. */
const LISTED_MS = 3000
const STILL_LISTED = `still listed the name more than ${LISTED_MS / 1000} s after its deletion`

/**
 * Looks for a name that the rounds of another promise have deleted, and that stays in the listing of its folder. Some servers only keep a
 * name after puts have raced for it, which the rounds of `delete_stays` don't do. Returns the violation, or null.
 */
export async function findStillListed(round: Round, isDeleted: (name: string) => boolean): Promise<Verdict | null> {
  const { clock } = round.table
  const lookThrough = async (participant: Participant): Promise<Verdict | null> => {
    const lateUntil = clock.now() + LISTED_MS
    for (;;) {
      const listing = await round.insist(participant, { op: 'list', name: '' })
      const name = isDone(listing) ? listing.names?.find(isDeleted) : undefined
      if (name === undefined) return null
      if (listing.began >= lateUntil) return broken(`${participant.agent} ${STILL_LISTED}`, [{ ...listing, name }])
      await clock.sleep(AGAIN_MS)
    }
  }
  const verdicts = await Promise.all(round.participants.map(lookThrough))
  return verdicts.find((verdict) => verdict !== null) ?? null
}

/**
 * Returns a new rule for the promise `delete_stays`. Each round deletes a name and checks that readers no longer find it. The rule
 * remembers the names, and checks at the end of the stage that none has come back.
 */
export function deleteStays(): Rule {
  /** Rounds that weren't held. Their names may be there, or have been counted. */
  const excused = new Set<string>()
  /** The deletes of rounds whose number is a multiple of `stride`. */
  const samples = new Map<string, Reply>()
  let stride = 1
  const remember = (remove: Reply): void => {
    if (Number(remove.name) % stride === 0) samples.set(remove.name, remove)
    if (samples.size <= SAMPLES_MAX) return
    stride *= 2
    for (const name of samples.keys()) if (Number(name) % stride !== 0) samples.delete(name)
  }
  /** `look` has found the name. */
  const blame = (round: Round, look: Reply, what: string): void => {
    if (excused.has(look.name)) return
    excused.add(look.name)
    const remove = samples.get(look.name)
    round.table.judge(broken(`${look.participant.agent} ${what}`, remove ? [remove, look] : [look]))
  }
  /** Gives a call that got no answer, or null. */
  const lookAgain = async (round: Round, participant: Participant): Promise<Reply | null> => {
    const { clock } = round.table
    const list = () => round.insist(participant, { op: 'list', name: '' })
    let listing = await list()
    if (!isDone(listing)) return listing
    const lateUntil = clock.now() + LISTED_MS
    const names = [...new Set([...samples.keys(), ...(listing.names ?? [])])].filter((name) => !excused.has(name))
    const reads = await Promise.all(names.map((name) => round.insist(participant, { op: 'read', name })))
    for (const read of reads.filter(isDone))
      blame(round, read, 'read the name at the end of the stage, although it had been deleted and gone')
    const listed = () => names.filter((name) => !excused.has(name) && listing.names?.includes(name))
    while (listed().length > 0 && listing.began < lateUntil) {
      await clock.sleep(AGAIN_MS)
      listing = await list()
      if (!isDone(listing)) return listing
    }
    for (const name of listed()) blame(round, { ...listing, name }, STILL_LISTED)
    return reads.find((read) => !isAnswered(read)) ?? null
  }
  return {
    isRace: false,
    async play(round) {
      excused.add(String(round.number))
      if ((await round.setUp(round.contents('deleted'))) === null) return
      const remove = await round.call(round.participants[0], { op: 'delete' })
      const verdict = await round.watch(remove, 'read', (read) => (isDone(read) ? 'still read the name' : null))
      if (verdict.is !== 'held') return
      // A second delete would hide a name that returns.
      round.remover = null
      excused.delete(remove.name)
      remember(remove)
    },
    async finish(round) {
      const failures = await Promise.all(round.participants.map((participant) => lookAgain(round, participant)))
      // One endpoint is enough: a test may have killed a gateway for good.
      return failures.includes(null) ? null : (failures[0] ?? null)
    },
  }
}
