/** Finds out where a line works: what its targets are, how many agents start, and under which paths the plan names them (the `Site`). */

import { hasRange } from '../../../plan/language/ranges.ts'
import { usageError } from '../../../shared/errors.ts'
import { plural } from '../../../shared/format.ts'
import { supports } from '../../../shared/schemes.ts'
import { bucketFault } from '../../../work/bucket-names.ts'
import { isSlurmTask } from '../../arguments/where.ts'
import { readHostList } from '../../launch/remote/host-list.ts'
import { askAboutJob } from '../../launch/slurm/ask.ts'
import { listedHosts } from '../../launch/ssh/maker.ts'
import { ownFolderIn } from '../../session/own-folders.ts'
import { badTarget, chooseTarget, deviceUri, type Target } from '../own-target.ts'
import { isOnBlocks, type LoadLine, opsIn, type Place, type Site, targetsOf } from './line.ts'
import { lineOfNeighbour } from './neighbour.ts'
import { checkNeighbourTarget, checkTargets } from './several-targets.ts'

/** The agents that Slurm and Kubernetes start by default. */
const USUAL_AGENTS = 3

/** The flags of the `paceline run` that a line stands for. */
type Run = Target['command']

/** The targets of a line. They all have the same `command`. */
export type Targets = readonly [Target, ...Target[]]

/**
 * Finds out what each target of the line is (a folder, object storage or a device), checks that the targets fit together, and counts the
 * agents that will be started. `neighbour`: the target of `--beside`, which is the first target unless it names another. Writes nothing.
 */
export async function chooseTargets(line: LoadLine): Promise<{ targets: Targets; neighbour: Target; agents: number }> {
  // The flags of the run. It gets no --set and --no-cleanup, because the text of the plan will have what they say.
  const flags = {
    ...line,
    agents: line.agents && Math.max(...line.agents),
    endpoint: line.endpoint?.[0] ?? null,
    set: [],
    noCleanup: false,
  }
  const takesDevice = opsIn(...line.phases).every(isOnBlocks) && !line.deleteData
  const choose = (target: string): Promise<Target> =>
    chooseTarget('load', target, flags, takesDevice && !target.endsWith('/'))

  const first = await choose(line.target)
  const others: Target[] = []
  for (const target of line.otherTargets) others.push(await choose(target))
  await checkTargets(line, [first, ...others])

  const named = line.beside?.target ?? null
  const neighbour = named === null ? first : await choose(named)
  if (named !== null) checkNeighbourTarget(line, first, named, neighbour)

  const allow = [...new Set([first, ...others, neighbour].flatMap((target) => target.command.allow))]
  const { command, agents } = await withAgentsCounted({ ...first.command, allow })
  const withCommand = (target: Target): Target => ({ ...target, command })
  return { targets: [withCommand(first), ...others.map(withCommand)], neighbour: withCommand(neighbour), agents }
}

/** The plan divides --count among the agents, so the command gets flags that start exactly that many. */
async function withAgentsCounted(command: Run): Promise<{ command: Run; agents: number }> {
  const { SLURM_JOB_ID, SLURM_STEP_NODELIST = '' } = process.env
  if (isSlurmTask(command)) return { command, agents: readHostList(SLURM_STEP_NODELIST).length }

  if (command.slurm) {
    const wanted = command.nodes ?? command.agents
    const job = wanted === null && SLURM_JOB_ID ? await askAboutJob(SLURM_JOB_ID) : null
    const nodes = wanted ?? (job?.nodes.size || USUAL_AGENTS)
    return { command: { ...command, nodes, agents: null }, agents: nodes }
  }

  const hosts = await listedHosts(command)
  if (hosts === null) return { command, agents: command.agents ?? USUAL_AGENTS }

  const agents = command.agents ?? Math.max(1, hosts.length)
  if (command.agents !== null && agents > hosts.length) {
    const advice = 'Each host has one agent, so name more hosts, or lower --agents'
    throw usageError(`--agents: ${agents} is more than the ${plural(hosts.length, 'host')} of this line. ${advice}`)
  }

  // The command gets the hosts as a list, because --hosts-file may be a pipe, which can only be read once.
  const used = agents < hosts.length ? hosts.slice(0, agents).join() : (command.hosts ?? hosts.join())
  return { command: { ...command, hosts: used, hostsFile: null, agents: null }, agents }
}

/** Returns a target as a plan or another line names it. A folder ends with a slash. */
export function uriOf(line: LoadLine, { kind, place }: Target): string {
  if (kind === 'device') return deviceUri(place)
  return `${/^(file|direct):\/\//.exec(line.target)?.[0] ?? ''}${place.replace(/\/+$/, '')}/`
}

/** Returns the URI at which the line works: the run's new subfolder, or the target itself for a device and with `--existing`. */
export function ownPlace(line: LoadLine, target: Target): string {
  const uri = uriOf(line, target)
  return target.kind === 'device' || line.existing ? uri : `${ownFolderIn(uri, target.command.runId)}/`
}

/** Returns the URI of the folder that `--data` names in a target. */
export function dataSetIn(line: LoadLine, target: Target): string {
  return `${uriOf(line, target)}${line.data}/`
}

/** Returns the kind of storage, the URIs and paths to work in, and the number of agents. Throws for a wrong bucket or wrong gateways. */
export function siteOf(line: LoadLine, targets: Targets, agents: number, neighbour = targets[0]): Site {
  const site = siteOfTargets(line, targets, agents)
  if (line.beside === null) return site

  if (neighbour.kind === 'objects') checkBucket(neighbour)
  // The neighbour works in the main load's folder (`isInTarget`), or in a folder of its own, which the plan must name in full.
  const folder = ownPlace(line.beside.target === null ? line : lineOfNeighbour(line, line.beside), neighbour)
  const isInTarget = targets.length === 1 && folder === ownPlace(line, targets[0])
  const own = isInTarget ? (site.places[0]?.own ?? '') : folder

  const places = [{ name: null, own, kept: '' }]
  // A plan with a target would take a path such as /mnt/b for one below that target. So if the neighbour works elsewhere, and it or one of
  // several targets has such a path, the plan gets no target and names all places in full. A URI needs no such care.
  const ofSeveralTargets = site.places.filter(({ name }) => name).map((place) => place.own)
  const needsFullPaths = !isInTarget && [own, ...ofSeveralTargets].some((one) => one.startsWith('/'))
  const main = needsFullPaths ? withFullPaths(site, line, targets) : site
  return { ...main, neighbour: { ...main, places, uris: isInTarget ? site.uris : [folder] } }
}

function withFullPaths(site: Site, line: LoadLine, [first, ...others]: Targets): Site {
  const only = { name: null, own: ownPlace(line, first), kept: dataSetIn(line, first) }
  return { ...site, hasFullPaths: true, ...(others.length === 0 && { places: [only] }) }
}

/**
 * Returns the site without a neighbour. A place's `own` has one of three forms:
 * - Several targets: a full path or URI, because the plan has no target.
 * - One target: empty, because the plan's target is the place where the line works.
 * - One target with `--data`: the run's subfolder, because the plan's target is the folder that also holds the data set.
 *
 * Without `--data`, `kept` ends with "null/". No stage has a data set then, so none uses it.
 */
function siteOfTargets(line: LoadLine, targets: Targets, agents: number): Site {
  const [first] = targets
  const { kind, command } = first
  const uris = targets.map((target) => (line.data === null ? ownPlace(line, target) : uriOf(line, target)))
  if (kind === 'objects') for (const target of targets) checkBucket(target)

  if (targets.length > 1) {
    const places = targets.map((target, at) => ({
      name: nameOf(targetsOf(line)[at] ?? '', at),
      own: kind === 'device' ? `direct://${target.place}` : ownPlace(line, target),
      kept: dataSetIn(line, target),
    }))
    return { kind, agents, uris, places }
  }

  // With an empty parent, the name of the subfolder begins with a slash. Comparisons recognize the folder of a run by that.
  const own = line.data === null ? '' : `${ownFolderIn('', command.runId)}/`
  const places: Place[] = [{ name: null, own, kept: `${line.data}/` }]
  const gateways = kind === 'objects' ? (line.endpoint ?? []) : []
  return { kind, agents, places, uris: gateways.length > 1 ? urisThroughGateways(uris[0] ?? '', gateways) : uris }
}

/** A target's name becomes that of its workload entries, whose length is limited. */
const NAME_CHARS_MAX = 80

/** Returns the name of a target in the results: as typed, without its scheme and its last slashes. A long one becomes "2:…END". */
function nameOf(typed: string, at: number): string {
  const name = typed.replace(/^(file|direct):\/\//, '').replace(/(?<=.)\/+$/, '')
  return name.length <= NAME_CHARS_MAX ? name : `${at + 1}:…${name.slice(4 - NAME_CHARS_MAX)}`
}

function checkBucket({ place }: Target): void {
  const uri = `${place.replace(/\/+$/, '')}/`
  const advice = "name several gateways with a flag, as in s3://bucket --endpoint 'http://gw[1-4]:9000'"
  const fault = hasRange(uri.split('/')[2] ?? '') ? advice : bucketFault(uri)
  if (fault !== null) throw badTarget('load', place, fault)
}

/** With a port, or with an IPv4 address in place of the bucket. */
const URI_WITH_HOST = /^s3:\/\/([^/]*:|(\d+\.){3}\d+\/)/

/** A URI only has the host and the port of its gateway. The agents take http or https from the first endpoint. */
function urisThroughGateways(uri: string, gateways: readonly string[]): string[] {
  if (!supports(uri, 'hosts') || URI_WITH_HOST.test(uri)) {
    throw usageError('--endpoint: several gateways need a target such as s3://bucket, without a host')
  }

  const urls = gateways.map((one) => new URL(one))
  if (urls.some(({ protocol, origin, href }) => protocol !== urls[0]?.protocol || href !== `${origin}/`)) {
    throw usageError('--endpoint: several gateways must all use http or all https, and have only a host and a port')
  }
  return urls.map(({ protocol, hostname, port }) =>
    uri.replace('://', `://${hostname}:${port || (protocol === 'https:' ? 443 : 80)}/`),
  )
}
