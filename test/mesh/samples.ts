/** One valid document of each kind that peers exchange. The fuzzer starts from these. */

import type { Decision, Member, Message, MessageType, PlanSpec } from '../../src/barrier/mod.ts'
import type { Hello, Introduced, Note } from '../../src/mesh/messages/wire.ts'
import { stopWith } from '../barrier/stops.ts'

const ballot = { term: 7, peer: '12D3KooWA' }
const plan = { number: 3, uid: '3/7/12D3KooWA' }
const member = (name: string): Member => ({ peer: `12D3KooW${name}`, name, incarnation: 'e1f2' })
const members = ['A', 'B', 'C'].map(member)

const spec: PlanSpec = {
  submission: 's-1',
  hash: 'abcdef',
  yaml: 'target: file:///data/\nexecute: {}\n',
  stages: [
    {
      barrierName: 'stage-1-prepare',
      name: 'prepare',
      optional: false,
      barrier: {
        policy: 'majority',
        heartbeatIntervalMs: 1000,
        missedThreshold: 3,
        queryTimeoutMs: 1000,
        queryRetries: 2,
        barrierTimeoutMs: 120_000,
        stragglerGraceMs: 10_000,
      },
    },
  ],
  wanted: { kind: 'names', names: ['A', 'B', 'C'] },
  agentReadyTimeoutMs: 30_000,
}

const base = { plan, sequence: 1, ballot, leader: 'A' } as const
const report = { peer: '12D3KooWB', name: 'B', sequence: 1, status: 'ok', payload: 'cGF5bG9hZA==' } as const
const excluded = [{ peer: '12D3KooWC', name: 'C', reason: 'dead' }] as const

export const decisions: { readonly [K in Decision['kind']]: Extract<Decision, { kind: K }> } = {
  start: { ...base, kind: 'start', sequence: 0, spec, members, startAt: 1_700_000_000_000.25, armMs: 10_000 },
  release: {
    ...base,
    kind: 'release',
    policy: 'majority',
    members: members.slice(0, 2),
    ready: ['12D3KooWA', '12D3KooWB'],
    excluded,
    reports: [report],
    waitedMs: 12.5,
    startAt: 1_700_000_000_000.5,
  },
  abort: {
    ...base,
    kind: 'abort',
    policy: 'all_or_nothing',
    members,
    ending: stopWith('C died'),
    excluded,
    reports: [report],
  },
}

const readyNote = { sequence: 1, status: 'ok', payload: 'ü€😀', waitedMs: 3.25 } as const

/** A record by type, so that the compiler reports a missing one. */
const byType: { readonly [T in MessageType]: Extract<Message, { type: T }> } = {
  ping: {
    type: 'ping',
    sentAt: 1.5,
    plan,
    sequence: 1,
    planMax: 3,
    stage: { sequence: 1, isArmed: true, sinceLoadMs: -20, idleMs: 5 },
  },
  load_start: { type: 'load_start', ballot, plan, sequence: 1, startAt: 2.5 },
  pong: {
    type: 'pong',
    ballot,
    pingSentAt: 1.5,
    receivedAt: 2.5,
    sentAt: 2.75,
    plan: null,
    sequence: 0,
    planMax: 3,
    readyKnown: true,
    lateKnown: [1],
  },
  heartbeat: {
    type: 'heartbeat',
    ballot,
    plan,
    sequence: 1,
    planMax: 3,
    digest: {
      plan,
      sequence: 1,
      digestSequence: 4,
      ready: ['12D3KooWA'],
      failed: [],
      waiting: ['12D3KooWB'],
      dead: [],
    },
    clock: { peer: '12D3KooWB', offsetMs: -3.25, errorMs: 0.5 },
  },
  prevote: { type: 'prevote', ballot, plan: null, sequence: 0 },
  prevote_reply: { type: 'prevote_reply', ballot, granted: false, leader: ballot, promised: ballot, known: 2 },
  vote: { type: 'vote', ballot, plan, sequence: 1, inFull: true },
  promise: {
    type: 'promise',
    ballot,
    plan,
    sequence: 1,
    accepted: { ballot, decision: decisions.release },
    ready: readyNote,
    planMax: 3,
  },
  reject: { type: 'reject', ballot, promised: { term: 9, peer: '12D3KooWB' } },
  propose: { type: 'propose', ballot, decision: decisions.start },
  remind: { type: 'remind', ballot, plan, sequence: 1, origin: ballot },
  pass: { type: 'pass', ballot, plan, sequence: 1, to: ['12D3KooWB'] },
  relay: { type: 'relay', ballot, decision: decisions.release },
  accept: { type: 'accept', ballot, plan, sequence: 1 },
  refuse: { type: 'refuse', ballot, plan, reason: 'busy with plan 2', accepted: false, busyWith: plan, planMax: 3 },
  decided: { type: 'decided', ballot, plan, sequence: 1, startAt: 1_700_000_000_100.5 },
  catchup: { type: 'catchup', plan, sequence: 1 },
  decision: { type: 'decision', decision: decisions.abort, startAt: null },
  ready: { type: 'ready', plan, ...readyNote },
  stop: { type: 'stop', ballot, plan, sequence: 1, ending: stopWith('by hand') },
  collect: { type: 'collect', ballot, plan, nonce: 9, wanted: [{ ...member('B'), sequence: 1, after: -1 }] },
  editions: {
    type: 'editions',
    plan,
    nonce: 9,
    reports: [{ ...member('B'), sequence: 1, status: 'ok', payload: '{}', serial: 7 }],
  },
  deposit: { type: 'deposit', plan, sequence: 1, status: 'ok', payload: '{}' },
  deposited: { type: 'deposited', plan, sequence: 1 },
  query: { type: 'query', nonce: 9 },
  answer: { type: 'answer', nonce: 9, plan: null },
  leave: { type: 'leave' },
  handover: { type: 'handover', ballot },
  submit: { type: 'submit', spec },
  withdraw: { type: 'withdraw', submission: 's-1', ending: stopWith('by hand') },
  submit_reply: { type: 'submit_reply', submission: 's-1', outcome: { status: 'busy', plan, detail: 'plan 3 runs' } },
  abort_request: { type: 'abort_request', plan, ending: stopWith('by hand') },
  join: { type: 'join', isFree: true },
  welcome: {
    type: 'welcome',
    start: { ...decisions.start, spec: { ...spec, group: { size: 3, isOpen: true } } },
    latest: {
      ...decisions.release,
      group: {
        meetings: 1,
        since: 2,
        newcomers: [member('D')],
        attended: [{ peer: '12D3KooWB', name: 'B' }],
        left: ['E'],
        meeting: { label: 'null', joined: ['B'], lost: [{ name: 'C', reason: 'lost' }] },
      },
    },
  },
  paused: { type: 'paused', fromMs: 7000, untilMs: 0 },
  name_taken: { type: 'name_taken' },
  farewell: { type: 'farewell', plan, sequence: 2 },
  farewell_reply: { type: 'farewell_reply', plan, sequence: 2 },
  depart: { type: 'depart', plan },
  dissolve: { type: 'dissolve', plan },
}

export const messages: readonly Message[] = Object.values(byType)

export const hello: Hello = {
  type: 'hello',
  wire: 1,
  run: 'r1',
  name: 'A',
  incarnation: 'e1f2',
  role: 'agent',
  version: '0.1.0',
  runtime: 'node 24.18.0',
  addrs: ['/ip4/127.0.0.1/tcp/4001'],
}

export const introduced: Introduced = {
  peer: '12D3KooWQ3Yn8qzHxdfSpSU1YXWjds6d7z5F6h5tuhr31xkBW5H3',
  addrs: ['/ip6/::1/tcp/4002'],
  name: 'B',
  incarnation: 'a3b4',
  version: '0.1.0',
  runtime: 'node 24.18.0',
}

export const notes: readonly Note[] = [
  { type: 'introduction', peers: [introduced], lost: [introduced.peer] },
  { type: 'neighbour', known: '1xkBW5H3' },
  { type: 'no_neighbour' },
  { type: 'spare' },
  { type: 'parting' },
  { type: 'call', peer: introduced.peer },
  { type: 'call_back', peer: introduced.peer },
]
