/** The words of findings. This is the only place that advises another depth, rate, or number of jobs or agents. Pure. */

import type { RunSummary } from '../../criteria/mod.ts'
import type { CacheFact, Limit, ServerLimit } from '../../results/mod.ts'
import { isOfOneHost } from '../../shared/file-systems.ts'
import { formatCount, formatMicroseconds, listed, plural } from '../../shared/format.ts'
import type { ShownFinding } from '../shown.ts'
import type { StageFinding } from './findings.ts'

/** What the user of a run can change, in the words of its command. */
interface Terms {
  readonly moreDepth: string
  readonly rate: string
  readonly threads: string
  readonly sweep: string
  readonly hasServers: boolean
  /** The storage is on the agents' own hosts, so it has neither a network nor servers. */
  readonly isLocal: boolean
  /** All agents of the run. */
  readonly agents: readonly string[]
}

interface Words {
  /** Follows "Limit:". */
  readonly what: string
  /** Whole sentences. May be empty. */
  readonly advice: string
}

const ASK_SERVERS = '--servers can show more.'

const useMore = (what: string): string => `Use more ${what}.`
const wontHelp = (what: string): string => `More ${what} won't help.`

/** Returns the lines for the findings of a run. Stages with the same finding share one. `hasServers`: the run has read servers. */
export function shownFindings(findings: readonly StageFinding[], run: RunSummary, hasServers: boolean): ShownFinding[] {
  const isAll = (own: readonly StageFinding[]): boolean =>
    own.length === findings.length && run.bottlenecks === undefined
  const stagesOf = (own: readonly StageFinding[]): string => listed(own.map(({ stage }) => stage))
  const terms = termsOf(run, hasServers)

  const groups = Map.groupBy(findings.filter(isWorthTelling), ({ limits }) =>
    limitText(limits.map(withoutFigures), terms),
  )
  const limits = [...groups.values()].map((own): ShownFinding => {
    // A figure for several stages is the lowest, so it is true of each.
    const weakest = own.reduce((a, b) => (fullnessOf(b) < fullnessOf(a) ? b : a))
    const [first] = weakest.limits
    const text = `Limit${isAll(own) ? '' : ` of ${stagesOf(own)}`}: ${limitText(weakest.limits, terms)}`
    return { text, isKnown: first?.code !== 'unknown' }
  })

  // The check `reached_storage` tells of the clients' caches.
  const cached = findings.flatMap((one) => (one.cache?.of === 'servers' ? { ...one, cache: one.cache } : []))
  const start = isAll(cached) ? 'These' : `In ${stagesOf(cached)}, these`
  const caches = cached.length === 0 ? [] : [{ text: `${start} ${cacheText(cached)}`, isKnown: true }]

  const { known = [], unknown = [] } = Object.groupBy(limits, ({ isKnown }) => (isKnown ? 'known' : 'unknown'))
  return [...known, ...caches, ...unknown]
}

function isWorthTelling({ limits, isAboutSpeed }: StageFinding): boolean {
  return limits.some((limit) => {
    if (limit.code === 'unknown') return isAboutSpeed && limit.next !== null
    return isAboutSpeed || limit.code !== 'fixed_rate' || limit.hasQueued
  })
}

function withoutFigures(limit: Limit): Limit {
  if (limit.code === 'server_disk') return { ...limit, us: 0, ...(limit.usualUs !== undefined && { usualUs: 0 }) }
  return 'percent' in limit ? { ...limit, percent: 0 } : limit
}

function fullnessOf({ limits }: StageFinding): number {
  return Math.min(...limits.map((limit) => ('percent' in limit ? limit.percent : 'us' in limit ? limit.us : Infinity)))
}

function termsOf({ line, outline, agents, storage }: RunSummary, hasServers: boolean): Terms {
  const isLocal = storage.length > 0 && storage.every(({ fileSystem }) => isOfOneHost(fileSystem))
  const ofRun = { hasServers, isLocal, agents }

  if (line === undefined && outline.name !== 'profile') {
    const sweep = 'steps: { concurrency: [8, 32, 128] }'
    return {
      moreDepth: 'Raise concurrency',
      rate: 'io_rate',
      threads: 'threads in the plan',
      sweep,
      ...ofRun,
    }
  }

  const depth = / --(io)?depth\b/.test(line ?? '') ? '--depth' : '--concurrency'
  const moreDepth = `Raise ${depth === '--depth' ? '--depth or --jobs' : depth}`
  const sweep = `${line === undefined ? 'paceline load with ' : ''}${depth} 8,32,128`
  return { moreDepth, rate: '--io-rate', threads: 'threads with --set', sweep, ...ofRun }
}

function limitText(limits: readonly Limit[], terms: Terms): string {
  const all = limits.map((limit) => wordsOf(limit, terms))
  const joint = limits.some((limit) => 'sign' in limit && limit.sign === 'missed_rate') ? ' or ' : ' and '
  // A better client gains nothing while a server is full.
  const ofServers = limits.filter((limit) => 'server' in limit)
  const advice = (ofServers.length > 0 ? ofServers : limits).map((limit) => wordsOf(limit, terms).advice)

  return [`${all.map(({ what }) => what).join(joint)}.`, ...new Set(advice)].filter((text) => text !== '').join(' ')
}

function wordsOf(limit: Limit, terms: Terms): Words {
  const { moreDepth, rate, threads, sweep, hasServers, isLocal } = terms

  switch (limit.code) {
    case 'fixed_rate': {
      const advice = limit.hasQueued ? `${moreDepth}, so that no operation queues.` : `For more, raise ${rate}.`
      return { what: 'the fixed rate', advice: limit.hasRoom ? advice : '' }
    }
    case 'client_cpu': {
      const who = clientsOf(limit.agents, terms)
      return {
        busy: { what: `the CPUs of ${who}`, advice: 'Use more hosts, or stop other programs.' },
        quota: { what: `the CPU quota of ${who}`, advice: 'Raise the CPU limit of the pod, container or service.' },
        pinned: { what: `the CPUs of ${who}`, advice: 'Allow more of them (taskset, cpuset, --cpus-per-task).' },
      }[limit.sign]
    }
    case 'client_thread': {
      const advice = { threads: `Raise ${threads}.`, jobs: useMore('jobs or agents'), agents: useMore('agents') }
      return { what: `a busy thread of ${clientsOf(limit.agents, terms)}`, advice: advice[limit.spreadOver] }
    }
    case 'client_link':
      return {
        what: `the link of ${clientsOf(limit.agents, terms)} (${limit.device}, ${limit.gbps} Gb/s)`,
        advice: 'Use more hosts or faster links.',
      }
    case 'depth': {
      if (limit.sign !== 'rising') {
        return { what: 'too little depth', advice: limit.sign === 'capped' ? useMore('agents') : `${moreDepth}.` }
      }
      const { grewWith } = limit
      const [lack, it] = grewWith === 'depth' ? ['little', 'it'] : ['few', 'them']
      return {
        what: `too ${lack} ${grewWith} (the rate still grew with ${it})`,
        advice: grewWith === 'depth' ? `${moreDepth}.` : useMore(grewWith),
      }
    }
    case 'slow_host':
      return {
        what: `${limit.agents.length === 1 ? 'a slow host' : 'slow hosts'} (${listed(limit.agents)})`,
        advice: '"paceline diagnose" tells whether CPUs or links are the cause.',
      }
    case 'slow_endpoint': {
      const path = limit.agents.length === 0 ? '' : `, only for ${listed(limit.agents)}`
      return {
        what: `${limit.endpoints.length === 1 ? 'a slow endpoint' : 'slow endpoints'} (${listed(limit.endpoints)}${path})`,
        advice: 'Check that server, and the route to it.',
      }
    }
    case 'storage': {
      const what = isLocal ? 'the storage' : 'the storage, or the network to it'
      const ask = hasServers || isLocal ? '' : ` ${ASK_SERVERS}`
      return {
        flat: { what, advice: wontHelp('depth') + ask },
        queueing: { what, advice: `More depth mostly adds latency.${ask}` },
        throttled: {
          what: 'the storage, which throttled requests',
          advice: 'To avoid that, lower the depth or the rate.',
        },
        missed_rate: { what: 'the storage', advice: `If that doesn't help, lower ${rate}.` },
      }[limit.sign]
    }
    case 'unknown': {
      const steps = {
        sweep: `A sweep would tell: ${sweep}.`,
        higher_step: 'A step with more depth would tell.',
        servers: ASK_SERVERS,
        undisturbed_run: 'A run without errors, pauses or missing work would tell.',
      }
      return { what: 'unknown', advice: limit.next === null ? '' : steps[limit.next] }
    }
    // A disk that has a queue may still do more with a longer one.
    case 'server_disk':
      return {
        what: serverPartOf(limit),
        advice: limit.device === undefined ? useMore('or faster disks') : 'Check that disk.',
      }
    default:
      return { what: serverPartOf(limit), advice: wontHelp('depth or more clients') }
  }
}

/** "the client", "all 16 clients", "h2, h5". */
function clientsOf(names: readonly string[], { agents }: Terms): string {
  if (names.length < agents.length) return listed(names)
  if (agents.length === 2) return 'both clients'
  return agents.length === 1 ? 'the client' : `all ${formatCount(agents.length)} clients`
}

function serverPartOf(limit: ServerLimit): string {
  const { server, others } = limit
  const likewise = others === undefined ? '' : `; likewise ${listed(others)}`

  switch (limit.code) {
    case 'server_link':
      return `the link of ${server} (${limit.device} ${limit.direction} ${limit.percent} % of ${limit.gbps} Gb/s${likewise})`
    case 'server_cpu':
      return `the CPU of ${server} (${limit.percent} % of ${plural(limit.cores, 'core')}${likewise})`
    case 'server_core':
      return `one core of ${server} (${limit.percent} % busy, while its other cores had room${likewise})`
    case 'server_disk': {
      const time = `${formatMicroseconds(limit.us)} for an operation`
      if (limit.device === undefined) return `the disks of ${server} (requests queued there, ${time})`
      return `disk ${limit.device} of ${server} (${time}, similar disks ${formatMicroseconds(limit.usualUs ?? 0)}${likewise})`
    }
  }
}

function cacheText(all: readonly { readonly cache: Extract<CacheFact, { of: 'servers' }> }[]): string {
  const percents = all.map(({ cache }) => cache.diskPercent)
  const [least, most] = [Math.min(...percents), Math.max(...percents)]
  const share = least === most ? `${most} %` : `${least} to ${most} %`
  const unless = all.some(({ cache }) => cache.mayBeReduced) ? ', unless the data compresses or deduplicates' : ''

  return `servers' disks read ${share} of the data, so caches or other servers delivered the rest${unless}. To measure the disks, use more data.`
}
