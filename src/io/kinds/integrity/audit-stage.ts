/** One agent's part in the audit of an integrity stage: which writers and runs it reads, and what it reports. */

import { auditTopic } from '../../../work/kinds/integrity/audit-topic.ts'
import type { Audited, IntegrityWork, Ledger } from '../../../work/kinds/integrity/data.ts'
import { writerOf } from '../../../work/kinds/integrity/folder.ts'
import { unaudited, unheard } from '../../../work/kinds/integrity/load-findings.ts'
import type { StageContext } from '../../../work/types.ts'
import { agentOfWriter, writerName, writerNumber } from '../../../work/writers.ts'
import type { Channel } from '../../engine/channel/channel.ts'
import { closing } from '../../system/disposables.ts'
import type { Place } from './access.ts'
import { Audit, type AuditOptions } from './audit.ts'
import { AuditNotes } from './audit-notes.ts'
import { CLEANED, whyUnshared } from './audited.ts'
import { timesIn } from './lane-times.ts'
import type { Load } from './load.ts'
import { auditTwice, type Objects } from './second-reads.ts'
import { auditorOf, canRead, isOfAgent, isOnOwnStorage, whyUnreadable } from './visibility.ts'

/** Reads for another agent get at least this long, even if the audit's time is up. */
const SECOND_READS_MS_MIN = 2000

/** One run of the stage on this agent. */
export interface PastLoad {
  readonly run: string
  /** The agents that began the load. The writers that took their places are only known by their ledgers. */
  readonly writers: readonly string[]
  /** Those of them that have written nothing, because their witnesses have no ledger (announce.ts). Default: none. */
  readonly idle?: readonly string[]
  /** Missing for an earlier run, and if this agent couldn't begin it or has come back since. */
  readonly load: Pick<Load, 'timesOf' | 'dead'> | undefined
  /** Objects that an earlier audit on this agent has reported already. */
  readonly evidence: ReadonlySet<string>
}

export interface AuditStageOptions
  extends Pick<AuditOptions, 'place' | 'clock' | 'measure' | 'signal' | 'onFirstWrong'> {
  readonly work: Pick<IntegrityWork, 'bases' | 'patienceMs' | 'limitMs' | 'settleMs'>
  readonly context: Pick<StageContext, 'agent' | 'agents' | 'incarnation' | 'lateByMs'>
  /** This process has taken the place of a lost one. */
  readonly hasReturned: boolean
  readonly channel: Channel
  /** The audit's own run first, then the earlier ones that it covers. */
  readonly runs: readonly [PastLoad, ...PastLoad[]]
  /** All ledgers that this agent knows, of any run. */
  readonly ledgers: readonly Ledger[]
  /** Ledgers with the times of their writes, for the loads that this process didn't watch. */
  readonly journal: readonly Ledger[]
  /** Opens new lanes for the second reads that another agent asks for. Those of `place` may still hang in this agent's own audit. */
  openAgain(): Promise<Pick<Place, 'isAtomic' | 'lanes' | 'close'>>
}

/** What a cleanup may remove of one run: the objects of `writers`, except for the evidence. */
export interface Checked {
  readonly run: string
  readonly writers: readonly string[]
  readonly evidence: ReadonlySet<string>
  /** Those of `writers` whose objects are all evidence. */
  readonly untouched: readonly string[]
  /** As in `PastLoad`. */
  readonly idle: readonly string[]
}

type Results = ReturnType<Audit['results']>

/** Chooses the writers whose objects this agent reads, has another agent read the wrong ones again, and returns the findings. */
export class AuditStage {
  readonly #options: AuditStageOptions
  readonly #ledgers: readonly Ledger[]
  readonly #common: Omit<AuditOptions, 'ledgers'>
  readonly #audit: Audit
  /** Audits for lost writers whose storage no agent reaches. They never run, so their results say that all objects are unchecked. */
  readonly #unreadable: readonly Audit[]
  readonly #notes: AuditNotes

  constructor(options: AuditStageOptions) {
    const { work, context, runs, place, clock, measure, signal } = options
    const [latest] = runs
    const pastOf = (ledger: Ledger): PastLoad | undefined => runs.find(({ run }) => run === ledger.run)
    const ledgers = options.ledgers.filter((ledger) => pastOf(ledger)?.writers.includes(agentOfWriter(ledger.writer)))
    const unwatched = ledgers.filter((ledger) => pastOf(ledger)?.load === undefined)
    const written = new Map(unwatched.map((ledger) => [ledger, timesIn(ledger, options.journal)]))
    this.#options = options
    this.#ledgers = ledgers
    const author = { run: latest.run, agent: writerName(context.agent, writerNumber(context)) }
    this.#notes = new AuditNotes(options.channel, clock, author)

    this.#common = {
      ...{ ...work, place, clock, measure, signal },
      run: latest.run,
      dead: latest.load?.dead ?? [],
      readers: ledgers.filter(({ run }) => run === latest.run),
      timesOf: (ledger, lane) => pastOf(ledger)?.load?.timesOf(ledger.writer, lane),
      writtenOf: (ledger, lane) => written.get(ledger)?.[lane],
      // This host only knows a writer's disk if that is a raw device, or if the writer was a former process of this agent.
      diskOf: ({ writer, home }) =>
        home?.region || (options.hasReturned && agentOfWriter(writer) === context.agent) ? home?.disk : undefined,
      excuse: (ledger) => {
        // After a network split, the agents that are gone may be alive, and audit and clean up on their own side.
        const isMinority = (pastOf(ledger)?.writers.length ?? 0) > 2 * context.agents.length
        if (isMinority) return CLEANED
        return whyUnshared(
          ledger,
          ledgers.filter((one) => one.run === ledger.run && isOfAgent(one, context.agent)),
        )
      },
    }

    // This agent audits these writers. If it can't reach a writer's storage, the audit only says that.
    const own = ledgers.filter(
      (ledger) =>
        auditorOf(ledger, this.#ofRun(ledger.run), context.agents, pastOf(ledger)?.writers ?? []) === context.agent,
    )
    const readable = own.filter((ledger) => canRead(context.agent, ledger, this.#ofRun(ledger.run)))
    const unreadable = own.filter((ledger) => !readable.includes(ledger))
    const includes: AuditOptions['includes'] = (ledger, { name }) => !pastOf(ledger)?.evidence.has(name)
    this.#unreadable = unreadable.map(
      (ledger) =>
        new Audit({ ...this.#common, bases: [ledger.base], ledgers: [ledger], includes, excuse: whyUnreadable }),
    )
    this.#audit = new Audit({
      ...this.#common,
      ledgers: readable.filter(({ run }) => run === latest.run),
      earlier: readable.filter(({ run }) => run !== latest.run),
      includes,
      // A former process may have begun this audit, and found objects wrong that are right by now.
      audits: options.channel.snapshot(auditTopic).filter(({ run }) => run === latest.run),
      onFirstWrong: options.onFirstWrong,
      onWrong: (run, name, finding) => this.#notes.add(run, name, finding),
    })
  }

  #ofRun(run: string): Ledger[] {
    return this.#ledgers.filter((ledger) => ledger.run === run)
  }

  /** The agents with the storage of this one. Only they can read an object a second time. */
  #sharers(): readonly string[] {
    const { context, runs } = this.#options
    const all = this.#ofRun(runs[0].run)
    const own = all.find((one) => isOfAgent(one, context.agent))
    return own === undefined ? [context.agent] : context.agents.filter((agent) => canRead(agent, own, all))
  }

  /** The share of the audit that is done, 0..1. */
  get done(): number {
    return this.#audit.done
  }

  /** One entry for each writer with objects that have read wrong so far. All its other objects count as unchecked. */
  wrongSoFar(): Audited[] {
    const [{ run }] = this.#options.runs
    return this.#audit
      .wrongSoFar()
      .map(({ ledger, audited }) => (ledger.run === run ? audited : asEarlier(ledger.run, audited, unaudited(ledger))))
  }

  /** Runs the audit. `audited` has an entry for each writer of each run, also for those that other agents audit. */
  async run(): Promise<{ readonly audited: Audited[]; readonly checked: Checked[] }> {
    const { work, context, channel, runs, clock, signal } = this.#options
    const audit = this.#audit
    const limitAt = clock.now() + (work.limitMs ?? Number.POSITIVE_INFINITY)
    const rightElsewhere = await auditTwice({
      ...{ channel, clock, signal, run: runs[0].run, ledgers: this.#ledgers },
      ...{ agent: context.agent, agents: this.#sharers() },
      audit: async () => {
        await audit.run()
        return new Map(this.#ledgers.map((ledger) => [ledger, new Set(audit.suspects(ledger))]))
      },
      read: (objects) => this.#readAgain(objects, Math.max(SECOND_READS_MS_MIN, limitAt - clock.now())),
    })
    for (const [ledger, indexes] of rightElsewhere) audit.hearRight(ledger, indexes)
    const reached = audit.results()
    const results = [...reached, ...this.#unreadable.flatMap((one) => one.results())]
    for (const { ledger, evidence } of results) {
      for (const [name, finding] of evidence) this.#notes.add(ledger.run, name, finding)
    }
    this.#notes.tell()
    // A writer that came back passes, so its last ledger must not be one from long before its end.
    const overtaken: Ledger[] = []
    for (const { ledger } of reached) {
      const isBack = ledger.run === runs[0].run && context.agents.includes(agentOfWriter(ledger.writer))
      if (isBack && (await audit.isOvertaken(ledger))) overtaken.push(ledger)
    }

    const audited = runs.flatMap((past) => this.#entriesOf(past, results, overtaken))
    return { audited, checked: runs.map((past) => this.#checkedOf(past, results, reached)) }
  }

  /** Returns an entry for each writer of a run. `overtaken`: the ledgers whose writers went on long after them. */
  #entriesOf(past: PastLoad, results: Results, overtaken: readonly Ledger[]): Audited[] {
    const { context, runs, hasReturned } = this.#options
    const { run, writers, idle = [] } = past
    const isLatest = past === runs[0]
    const all = this.#ofRun(run)

    return [...new Set([...writers, ...all.map(({ writer }) => writer)])].flatMap((writer): Audited | [] => {
      const ledger = all.find((one) => one.writer === writer)
      if (ledger === undefined) return isLatest && !idle.includes(writer) ? unheard(writer) : []

      const known = unaudited(ledger)
      const entry = results.find((one) => one.ledger === ledger)?.audited ?? known
      if (!isLatest) return asEarlier(run, entry, known)

      const isOfFormerProcess = hasReturned && isOfAgent(ledger, context.agent) && !ledger.isFinal
      const hasOtherAgents = all.some((other) => !isOfAgent(other, writer))
      return {
        ...entry,
        ...(overtaken.includes(ledger) && { isBehind: true }),
        ...(isOfFormerProcess && { hasReturned: true }),
        ...(hasOtherAgents && isOnOwnStorage(ledger, all) && { isApart: true }),
      }
    })
  }

  /** Says what a cleanup may remove of a run. `reached`: those of the `results` whose objects this agent reaches. */
  #checkedOf({ run, writers, evidence: before, idle = [] }: PastLoad, results: Results, reached: Results): Checked {
    const { agents } = this.#options.context
    const ofRun = results.filter(({ ledger }) => ledger.run === run)
    const evidence = new Set([...before, ...ofRun.flatMap((one) => [...one.evidence.keys()])])

    // After a network split, a minority leaves the objects of the agents that are gone to the other side.
    const isMajority = writers.length < 2 * agents.length
    const own = reached.filter(
      ({ ledger }) => ledger.run === run && (isMajority || agents.includes(agentOfWriter(ledger.writer))),
    )
    const kept = Map.groupBy(evidence, writerOf)
    const untouched = own.filter(({ ledger, audited }) => audited.objects === kept.get(ledger.writer)?.length)

    const names = (some: Results): string[] => some.map(({ ledger }) => ledger.writer)
    return { run, writers: names(own), evidence, untouched: names(untouched), idle }
  }

  /** Reads the objects that another agent has found wrong, and returns the right ones. That agent has waited for `settleMs` already. */
  async #readAgain(objects: Objects, limitMs: number): Promise<Objects> {
    using place = await this.#options
      .openAgain()
      .then(closing)
      .catch(() => null)
    if (place === null) return new Map()
    const ledgers = [...objects.keys()]
    const { patienceMs, settleMs } = this.#common
    const audit = new Audit({
      ...this.#common,
      ...{ place, ledgers, limitMs, settleMs: 0, dead: [] },
      patienceMs: Math.min(patienceMs, Math.max(settleMs, SECOND_READS_MS_MIN)),
      includes: (ledger, _object, index) => objects.get(ledger)?.has(index) === true,
    })
    await audit.run()
    return new Map(ledgers.map((ledger) => [ledger, new Set(audit.right(ledger))]))
  }
}

/** Returns a writer's entry for an earlier run. It leaves out the counts of the ledger (`known`), which that run's audit has reported. */
function asEarlier(earlierRun: string, { writer, objects, found, ...all }: Audited, known: Audited): Audited {
  const stale = all.stale - known.stale
  return {
    ...{ ...unheard(writer), earlierRun, objects, heardUntil: null, stale, staleMsMax: stale > 0 ? all.staleMsMax : 0 },
    ...(found && { found: { ...found, examples: found.examples.filter(({ kind }) => kind !== 'stale' || stale > 0) } }),
  }
}
