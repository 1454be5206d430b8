/** What must hold in every history of a group. The rules see only what goes into the cores and what comes out. */

import type { Decision, Input, Member, Output, ReleaseDecision } from '../../../src/barrier/mod.ts'
import { violated } from '../failure.ts'
import type { Proc, Watcher } from '../proc.ts'
import type { Tally } from '../tally.ts'

interface Line {
  readonly decisions: Decision[]
  readonly meetings: Map<number, ReleaseDecision>
  /** The processes that have accepted a proposal, by sequence and ballot. */
  readonly accepts: Map<number, Map<string, Set<string>>>
  /** The members of the last meeting, or the founders. */
  last: readonly Member[]
}

interface Life {
  group: string | null
  /** Its last meeting; null before its first. */
  meeting: number | null
  /** The data of its `meet` that is waiting. */
  brings: string | null
  wantsToLeave: boolean
  /** Connected peers that haven't said that they leave the run. */
  readonly connected: Map<string, Member>
  readonly gone: Set<string>
}

const idOf = ({ peer, incarnation }: Member): string => `${peer}/${incarnation}`
const isMajority = (some: number, all: number): boolean => 2 * some > all

export class GroupRules implements Watcher {
  readonly #lines = new Map<string, Line>()
  readonly #lives = new Map<string, Life>()
  readonly #tally: Tally

  constructor(tally: Tally) {
    this.#tally = tally
  }

  booted({ member }: Proc): void {
    this.#lives.set(idOf(member), {
      group: null,
      meeting: null,
      brings: null,
      wantsToLeave: false,
      connected: new Map(),
      gone: new Set(),
    })
  }

  fed({ member }: Proc, input: Input): void {
    if (input.type === 'tick' || (input.type === 'message' && input.message.type !== 'leave')) return
    const life = this.#life(member)
    if (input.type === 'ready') life.brings = input.payload
    else if (input.type === 'leave') life.wantsToLeave = true
    else if (input.type === 'peer_up' && !life.gone.has(idOf(input.member)))
      life.connected.set(input.member.peer, input.member)
    else if (input.type === 'peer_down') life.connected.delete(input.peer)
    else if (input.type === 'message') {
      life.connected.delete(input.from)
      life.gone.add(`${input.from}/${input.incarnation}`)
    }
  }

  carried(proc: Proc, output: Output): void {
    const life = this.#life(proc.member)
    if (output.type === 'send') this.#sent(proc, output)
    else if (output.type === 'plan_started') {
      if (life.group !== null) violated('one group', `${idOf(proc.member)} entered a second one`)
      life.group = output.plan.uid
    } else if (output.type === 'decided') this.#decided(proc, life, output.decision)
    else if (output.type === 'plan_finished') {
      this.#tally.add(
        output.ending?.code === 'older_group' ? 'members of younger groups' : `peers ended ${output.status}`,
      )
    } else if (output.type === 'submit_outcome') this.#tally.add('names taken')
  }

  #sent(proc: Proc, { message }: Extract<Output, { type: 'send' }>): void {
    if (message.type === 'accept') {
      const { accepts } = this.#line(message.plan.uid)
      const ballots = accepts.get(message.sequence) ?? new Map<string, Set<string>>()
      const key = `${message.ballot.term} ${message.ballot.peer}`
      accepts.set(message.sequence, ballots.set(key, (ballots.get(key) ?? new Set<string>()).add(idOf(proc.member))))
    }
    if (message.type === 'decided' || message.type === 'relay') this.#tally.add(`messages ${message.type}`)
    if (message.type !== 'propose') return
    const { ballot, decision } = message
    const isOwn = ballot.term === decision.ballot.term && ballot.peer === decision.ballot.peer
    if (decision.kind === 'start' && isOwn && !this.#lines.has(decision.plan.uid)) this.#founds(proc, decision)
    if (decision.kind === 'release' && !isOwn) {
      this.#tally.add(decision.group?.meeting === null ? 'changes carried over' : 'meetings carried over')
    }
  }

  /** Every peer that the founder is connected to must have agreed to a new group. */
  #founds(founder: Proc, { plan, members }: Decision): void {
    this.#line(plan.uid)
    for (const other of this.#life(founder.member).connected.values()) {
      const isLeftOut = !members.some(({ name }) => name === other.name)
      if (isLeftOut) violated('founding', `${idOf(founder.member)} founds a group without ${idOf(other)}`)
    }
  }

  #decided(proc: Proc, life: Life, decision: Decision): void {
    const line = this.#line(decision.plan.uid)
    const known = line.decisions[decision.sequence]
    if (known === undefined) this.#chosen(proc, line, decision)
    else if (known !== decision && JSON.stringify(known) !== JSON.stringify(decision)) {
      violated('agreement', `${idOf(proc.member)} acts on another decision ${decision.sequence} than the others`)
    }
    if (decision.kind !== 'release' || decision.group?.meeting == null) return
    if (!decision.members.some((member) => idOf(member) === idOf(proc.member))) return
    const number = decision.group.meetings
    if (JSON.stringify(line.meetings.get(number)) !== JSON.stringify(decision)) {
      violated('agreement', `${idOf(proc.member)} holds another meeting ${number} than the others`)
    }
    if (life.meeting !== null && number !== life.meeting + 1) {
      violated('order', `${idOf(proc.member)} holds meeting ${number} after ${life.meeting}`)
    }
    life.meeting = number
    life.brings = null
  }

  /** The first peer acts on this decision. It must be the leader that has collected the accepts. */
  #chosen(leader: Proc, line: Line, decision: Decision): void {
    const { sequence } = decision
    const before = line.decisions[sequence - 1]
    line.decisions[sequence] = decision
    if (decision.kind === 'start') {
      if (decision.members.length === 1) this.#founds(leader, decision)
      line.last = decision.members
      this.#tally.add('groups founded')
      return
    }
    if (before === undefined) violated('order', `decision ${sequence} was made before decision ${sequence - 1}`)
    const voters = before.members.map(idOf)
    const ballots = [...(line.accepts.get(sequence) ?? [])].filter(([key]) => key.endsWith(` ${leader.member.peer}`))
    const counts = [new Set<string>(), ...ballots.map(([, accepts]) => accepts)].map(
      (accepts) => voters.filter((id) => accepts.has(id) || id === idOf(leader.member)).length,
    )
    if (!isMajority(Math.max(...counts), voters.length)) {
      violated('quorum', `decision ${sequence} was accepted by ${Math.max(...counts)} of ${voters.join(' ')}`)
    }
    if (decision.kind !== 'release') return
    for (const { peer, name, reason } of decision.excluded) {
      this.#tally.add(`excluded ${reason}`)
      const lives = [...this.#lives].filter(([id]) => id.startsWith(`${peer}/`))
      if (reason === 'left' && decision.group?.meeting === null && !lives.some(([, life]) => life.wantsToLeave)) {
        violated('leaving', `${name} is said to have left, but didn't`)
      }
    }
    if (decision.group?.meeting === null) this.#changed(line, before, decision)
    else this.#met(line, decision)
  }

  #changed(line: Line, before: Decision, { members, group }: ReleaseDecision): void {
    this.#tally.add('changes')
    const old = new Set(before.members.map(idOf))
    const next = new Set(members.map(idOf))
    for (const member of before.members) {
      if (!next.has(idOf(member)) && !this.#life(member).wantsToLeave) {
        violated('majority', `${idOf(member)} was dropped between two meetings, but didn't leave`)
      }
    }
    line.last = line.last.filter((member) => next.has(idOf(member)))
    if (members.every((member) => old.has(idOf(member)))) return
    if (line.last.length > 0 || group?.newcomers.length !== 0)
      violated('majority', 'a newcomer votes before its first meeting')
    this.#tally.add('newcomers took over')
    line.last = members
  }

  #met(line: Line, decision: ReleaseDecision): void {
    const { members, reports, group, policy } = decision
    const number = group?.meetings ?? 0
    if (number !== line.meetings.size + 1) violated('order', `meeting ${number} follows meeting ${line.meetings.size}`)
    line.meetings.set(number, decision)
    this.#tally.add('meetings')
    const here = new Set(members.map(idOf))
    const again = line.last.filter((member) => here.has(idOf(member))).length
    if (policy === 'majority' ? !isMajority(again, line.last.length) : again < line.last.length) {
      violated('majority', `meeting ${number} has ${again} of the ${line.last.length} members of the last one`)
    }
    if (again < members.length) this.#tally.add('meetings with newcomers')
    if (new Set(members.map(({ name }) => name)).size < members.length) violated('names', `twins at meeting ${number}`)
    for (const member of members) {
      const { brings, meeting } = this.#life(member)
      const isReady = brings !== null && (meeting === null || meeting === number - 1)
      if (!isReady || reports.find(({ peer }) => peer === member.peer)?.payload !== brings) {
        violated('data', `meeting ${number} lacks the data that ${idOf(member)} brought to it`)
      }
    }
    line.last = members
  }

  #line(uid: string): Line {
    const line = this.#lines.get(uid) ?? { decisions: [], meetings: new Map(), accepts: new Map(), last: [] }
    this.#lines.set(uid, line)
    return line
  }

  #life(member: Member): Life {
    const life = this.#lives.get(idOf(member))
    if (life === undefined) violated('members', `${idOf(member)} never ran`)
    return life
  }
}
