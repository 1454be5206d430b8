/** The sizes of the model, and the bugs that it must find. */

export interface Setting {
  readonly name: string
  /** Default: agreement.pml. */
  readonly file?: string
  readonly defines: Readonly<Record<string, number>>
  /** Bitstate hashing with 2^bits bits, which covers most states in little memory. Default: all states. */
  readonly bits?: number
  /** The search goes breadth first. */
  readonly hasLongPaths?: boolean
}

export interface Lie {
  readonly name: string
  readonly define: string
  readonly setting: Setting
}

const barriers: Setting = {
  name: '3 members, 2 barriers, 2 elections',
  defines: { N: 3, FIRST: 1, LAST: 2, ELECTIONS: 2 },
}

const start: Setting = {
  name: '3 peers, the start and 1 barrier, 1 change of leader',
  defines: { N: 3, FIRST: 0, LAST: 1, ELECTIONS: 1 },
}

const later: Setting = {
  name: '3 members, 1 barrier, 3 elections',
  defines: { N: 3, TERMS: 1, FIRST: 1, LAST: 1, ELECTIONS: 3 },
}

const spread: Setting = {
  name: '3 members, 1 barrier, 2 elections, values passed on',
  defines: { ...later.defines, ELECTIONS: 2, SPREAD: 1 },
}

/** FOUNDERS is a set: one bit for each peer. */
const growing: Setting = {
  name: 'a group of 1 with 2 newcomers, 2 changes, 3 elections',
  defines: { N: 3, TERMS: 1, FIRST: 1, LAST: 2, ELECTIONS: 3, FOUNDERS: 4 },
}

const changing: Setting = {
  name: 'a group of 2 with 1 newcomer, 2 changes, 2 elections',
  defines: { ...growing.defines, ELECTIONS: 2, FOUNDERS: 6 },
}

const skipping: Setting = {
  name: 'a group of 1 with 2 newcomers, 3 changes, 1 election',
  defines: { ...growing.defines, LAST: 3, ELECTIONS: 1 },
}

const returning: Setting = {
  name: '3 members, 2 slots, 2 elections, 1 restart',
  defines: { N: 3, TERMS: 1, FIRST: 1, LAST: 2, ELECTIONS: 2, RESTARTS: 1 },
}

const twice: Setting = {
  name: '3 members, 2 slots, 2 elections, 2 restarts',
  defines: { ...returning.defines, RESTARTS: 2 },
}

const cutOff: Setting = {
  name: '3 members, 3 slots, 2 elections, 1 cut off and admitted again',
  defines: { N: 3, TERMS: 1, FIRST: 1, LAST: 3, ELECTIONS: 2, CUT_OFF: 1 },
}

const silence: Setting = {
  name: 'the wait for a silent member, with changes of the leader',
  file: 'silence.pml',
  defines: {},
  hasLongPaths: true,
}

const stuck: Setting = {
  name: 'the wait for the stuck messages of 2 members',
  file: 'stuck.pml',
  defines: {},
  hasLongPaths: true,
}

const refusals: Setting = {
  name: 'the wait for a member that refuses connections',
  file: 'refusals.pml',
  defines: {},
  hasLongPaths: true,
}

export const settings: readonly Setting[] = [
  barriers,
  start,
  later,
  spread,
  growing,
  changing,
  returning,
  cutOff,
  silence,
  stuck,
  refusals,
]

/** Three bits per state: the table is full, and the search ends, after about 55 million states. */
const BITS = 27

export const longSettings: readonly Setting[] = [
  skipping,
  twice,
  {
    name: '3 peers, the start and 1 barrier, 2 changes of leader (bitstate)',
    defines: { N: 3, FIRST: 0, LAST: 1, ELECTIONS: 2 },
    bits: BITS + 2,
  },
  {
    name: '3 members, 2 barriers, 3 elections (bitstate)',
    defines: { N: 3, FIRST: 1, LAST: 2, ELECTIONS: 3 },
    bits: BITS,
  },
  {
    name: '3 members, 3 barriers, 2 elections (bitstate)',
    defines: { N: 3, FIRST: 1, LAST: 3, ELECTIONS: 2 },
    bits: BITS,
  },
  {
    name: '4 members, 2 barriers, 2 elections (bitstate)',
    defines: { N: 4, FIRST: 1, LAST: 2, ELECTIONS: 2 },
    bits: BITS,
  },
]

/** Bugs are found early, so fewer ballots are enough. */
const few: Setting = { name: 'one term', defines: { N: 3, TERMS: 1, FIRST: 1, LAST: 2, ELECTIONS: 3 } }
const four: Setting = { name: 'four members', defines: { N: 4, TERMS: 1, FIRST: 1, LAST: 2, ELECTIONS: 2 } }
const skips: Setting = { name: 'three changes', defines: { ...skipping.defines, ELECTIONS: 2, FOUNDERS: 7 } }
const starts: Setting = { name: 'two changes of leader', defines: { N: 3, FIRST: 0, LAST: 1, ELECTIONS: 2 } }

export const lies: readonly Lie[] = [
  { name: 'a quorum is one too small', define: 'LIE_SMALL_QUORUM', setting: few },
  { name: 'votes are forgotten', define: 'LIE_FORGOTTEN_VOTE', setting: few },
  { name: 'the promise is ignored when a proposal comes', define: 'LIE_PROMISE_IGNORED', setting: few },
  { name: 'accepting is not a promise', define: 'LIE_ACCEPTS_WITHOUT_PROMISE', setting: later },
  { name: 'a vote does not say what was accepted', define: 'LIE_SILENT_VOTE', setting: few },
  { name: 'an accepted value is not carried over', define: 'LIE_NOT_CARRIED', setting: few },
  { name: 'the accepted value of the lowest ballot is carried over', define: 'LIE_LOWEST_CARRIED', setting: later },
  { name: 'the quorum is counted over the next members', define: 'LIE_NEXT_MEMBERS_COUNTED', setting: four },
  { name: 'the release of an older term is obeyed', define: 'LIE_OLDER_RELEASE_OBEYED', setting: few },
  { name: 'a ready of an earlier stage counts', define: 'LIE_EARLIER_READY', setting: few },
  { name: 'a release is announced before a majority has it', define: 'LIE_ANNOUNCED_EARLY', setting: few },
  { name: 'a new incarnation votes', define: 'LIE_NEW_INCARNATION_VOTES', setting: few },
  { name: 'a restarted process votes before it is admitted', define: 'LIE_RETURNED_VOTES_AT_ONCE', setting: returning },
  { name: 'a member that was cut off forgets its promise', define: 'LIE_CUT_OFF_FORGETS_PROMISE', setting: cutOff },
  { name: 'a member accepts before it has the results', define: 'LIE_ACCEPTS_THE_NAME', setting: spread },
  { name: 'a member passes on the value of another ballot', define: 'LIE_ANY_VALUE_PASSED', setting: spread },
  { name: "a group counts a newcomer's accept", define: 'LIE_NEWCOMERS_VOTE', setting: changing },
  {
    name: "a group's leader relies on promises of former members",
    define: 'LIE_OLD_PROMISES_SUFFICE',
    setting: growing,
  },
  { name: 'a start needs a majority only', define: 'LIE_START_BY_MAJORITY', setting: start },
  { name: 'a start that another leader carried over is freed', define: 'LIE_CARRIED_START_FREED', setting: starts },
  { name: 'a start is accepted late, whatever was promised since', define: 'LIE_PROMISE_IGNORED', setting: starts },
  { name: 'a refusal frees a start that was accepted', define: 'LIE_REFUSES_AFTER_ACCEPTING', setting: starts },
  { name: "heartbeats lack a silent member's signs of life", define: 'LIE_SIGNS_NOT_TOLD', setting: silence },
  { name: 'a silent member is blamed for a time without a leader', define: 'LIE_OUTAGE_COUNTS', setting: silence },
  { name: 'each new leader waits anew for a silent member', define: 'LIE_COUNT_RESTARTS', setting: silence },
  { name: 'each ping restarts the wait for a stuck message', define: 'LIE_PING_EXTENDS', setting: stuck },
  { name: 'a message counts as stuck while others move', define: 'LIE_QUEUE_COUNTS', setting: stuck },
  { name: 'a pause counts as the time of a stuck message', define: 'LIE_PAUSE_COUNTS', setting: stuck },
  { name: 'one refused connection proves an end', define: 'LIE_REFUSAL_PROVES', setting: refusals },
  { name: 'refused connections count on after an answer', define: 'LIE_ANSWER_IGNORED', setting: refusals },
  { name: 'refused connections count on after a silence', define: 'LIE_GAP_COUNTS', setting: refusals },
  {
    name: "a member that refuses connections is awaited despite the launcher's word",
    define: 'LIE_LAUNCHER_IGNORED',
    setting: refusals,
  },
]

export const longLies: readonly Lie[] = [
  { name: "a group's member skips a change of members", define: 'LIE_SKIPPER_KEEPS_MEMBERS', setting: skips },
]
