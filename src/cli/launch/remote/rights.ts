/**
 * If the user has another uid on some hosts, one agent may be unable to write into the folders that another creates. This tries that on
 * the storage itself, because a server may map users, and ACLs may grant more than modes show. A place is a path that an agent writes to.
 *
 * 1. Some hosts, the makers, run `OFFER`: at each place they make a trial folder, with a subfolder for each grant.
 * 2. Every host runs `TRY`: it writes into the subfolders of the other uids, and reports the least grant that works.
 * 3. All agents get the widest grant that any host needs, and the makers remove their folders.
 */

import { randomUUID } from 'node:crypto'
import { someOf } from '../../../barrier/mod.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { type Host, type Problem, printedBy } from './host.ts'
import type { PlannedHost } from './host-list.ts'
import { askHost, describeHang, type HostFacts } from './survey.ts'

/** What agents may add to the user's umask, the least first. The owner has these rights already. */
const GRANTS = ['u+rwx', 'g+rwx', 'a+rwx'] as const

/** Each host writes into the trial folders of this many hosts at most. */
const MAKERS_MAX = 16

export type Grant = (typeof GRANTS)[number]

/** `locate PLACE` sets `parent`, the nearest folder that exists, and `new`, the name that an agent would create in it, if any. */
const LOCATE = `
locate() {
  parent=\${1%/} new=
  while [ ! -e "$parent" ] && [ -n "$parent" ]; do new=\${parent##*/} parent=\${parent%/*}; done
  [ -d "$parent" ]
}
`

/**
 * `$1`: name of this host's trial folder, others: places. Makes a folder for each grant, but none for users who can't write to the parent
 * itself. It removes them when its input ends, so also if the command is killed.
 */
const OFFER = `
${LOCATE}
name=$1; shift
trap '' HUP PIPE
for place; do
  locate "$place" && (umask 022; mkdir -p "$parent/$name/for-$new") || continue
  case $(ls -ldL "$parent") in d???????w*) grants='u g a';; d????w*) grants='u g';; *) grants=u;; esac
  for who in $grants; do (umask $who+rwx; mkdir -p "$parent/$name/for-$new/$who+rwx"); done
done 2> /dev/null
echo ready
cat > /dev/null
for place; do locate "$place" && rm -rf "$parent/$name"; done
`

/**
 * `$1`: a name that no other host uses, `$2`: names of the trial folders of other users, others: places. For each such folder that this
 * host sees, it prints the first grant that lets it write there. Without one, the plan can still work if it creates no folder.
 */
const TRY = `
${LOCATE}
file=$1 names=$2; shift 2
for place; do
  locate "$place" || continue
  for name in $names; do
    [ -d "$parent/$name/for-$new" ] || continue
    [ -w "$parent" ] || { echo "denied $name $parent"; continue; }
    for grant in ${GRANTS.join(' ')}; do
      true > "$parent/$name/for-$new/$grant/$file" && echo "needs $grant" && continue 2
    done
    [ -z "$new" ] || echo "denied $name $parent"
  done
done 2> /dev/null
echo 'tried all'
`

export interface Rights {
  /** What all agents must add to their umask. Null if the user's own will do. */
  readonly grant: Grant | null
  readonly problems: readonly Problem[]
}

interface SurveyedHost extends PlannedHost {
  readonly host: Host
  readonly facts: HostFacts
}

interface Writer {
  readonly ready: SurveyedHost
  readonly places: readonly string[]
  /** Name of its trial folder. */
  readonly trial: string
}

/** Runs the trial, unless all hosts have the same uid. `writtenBy`: an agent's places. Throws `HOST_UNUSABLE` if a host stops answering. */
export async function tryRights(
  hosts: readonly SurveyedHost[],
  writtenBy: (agent: string) => readonly string[],
): Promise<Rights> {
  if (new Set(hosts.map(({ facts }) => facts.uid)).size < 2) return { grant: null, problems: [] }

  const writers = hosts
    .map((ready) => ({ ready, places: writtenBy(ready.name), trial: `.paceline-trial-${randomUUID()}` }))
    .filter(({ places }) => places.length > 0)
  const makers = someOfEachUid(writers)
  const offers = makers.map(offer)
  try {
    const offerProblems = (await Promise.all(offers.map(({ made }) => made))).flat()
    if (offerProblems.length > 0) return { grant: null, problems: offerProblems }

    const tried = await Promise.all(writers.map((writer) => tryOthers(writer, makers)))
    const needed = tried.flatMap(({ needs }) => needs)
    return {
      // The first grant needs no change of the umask.
      grant: GRANTS.slice(1).findLast((grant) => needed.includes(grant)) ?? null,
      problems: tried.flatMap(({ problems }) => problems),
    }
  } finally {
    await Promise.all(offers.map(({ remove }) => remove()))
  }
}

/** The first host of each uid, then the second of each, and so on. */
function someOfEachUid(writers: readonly Writer[]): readonly Writer[] {
  if (writers.length <= MAKERS_MAX) return writers
  const byUid = [...Map.groupBy(writers, ({ ready }) => ready.facts.uid).values()]
  const rounds = Array.from({ length: MAKERS_MAX }, (_, round) => byUid.flatMap((same) => same[round] ?? []))
  return rounds.flat().slice(0, MAKERS_MAX)
}

/** Returns the note that tells the user why the agents make their test data writable for the group or for all users. */
export function describeGrant(grant: Grant, hosts: readonly SurveyedHost[]): string {
  const uids = someOf([...new Set(hosts.map(({ facts }) => facts.uid))])
  const who = grant === 'g+rwx' ? 'the group' : 'all users'
  return `the agents have different uids (${uids}), so ${who} may write to their test data, as to the folder above it`
}

/** Starts `OFFER` on a host. `made` resolves when its folders exist, or to the reason why they don't. */
function offer({ ready: { host }, places, trial }: Writer): { made: Promise<Problem[]>; remove: () => Promise<void> } {
  const script = host.start(OFFER, [trial, ...places])
  const ended = new Promise((resolve) => script.once('close', resolve).once('error', resolve))
  script.stdin?.on('error', () => {})

  const make = async (): Promise<Problem[]> => {
    for await (const chunk of printedBy(script)) if (chunk.length > 0) return []
    return [[host.target, 'the trial of its rights got no answer; check the connection, and try again']]
  }
  const remove = async (): Promise<void> => {
    script.stdin?.end()
    if ((await atMost(host.checkMs, ended)) === 'late') script.kill()
  }
  const made = atMost(host.checkMs, make()).then((problems): Problem[] => {
    if (problems !== 'late') return problems
    script.kill()
    return [[host.target, describeHang(host)]]
  })
  return { made, remove }
}

async function tryOthers(
  { ready, places, trial }: Writer,
  makers: readonly Writer[],
): Promise<{ needs: string[]; problems: Problem[] }> {
  const others = makers.filter((other) => other.ready.facts.uid !== ready.facts.uid)
  const linesOf = await askHost(ready.host, TRY, [trial, others.map((other) => other.trial).join(' '), ...places])

  // Each line is `TRIAL FOLDER`. For each folder, one maker is enough to show the cause.
  const makerOfDenied = new Map<string, SurveyedHost>()
  for (const line of linesOf('denied')) {
    const maker = others.find((other) => line.startsWith(other.trial))
    if (maker !== undefined) makerOfDenied.set(line.slice(maker.trial.length + 1), maker.ready)
  }
  const problems = [...makerOfDenied].map(([folder, { target, facts }]): Problem => {
    const what = `uid ${ready.facts.uid} can't write into the folders that uid ${facts.uid} of ${target} uses in ${folder}`
    return [ready.target, `${what}; use one uid on all hosts, or give that folder a common group and "chmod g+ws"`]
  })
  return { needs: linesOf('needs'), problems }
}
