/** Prints what a user should know before a plan starts. */

import {
  describeDevice,
  describeFolder,
  impliedClouds,
  lookAtDevice,
  resolveContainment,
  workingFolder,
} from '../../io/mod.ts'
import { announcePlan, type Plan, tenantsOf } from '../../plan/mod.ts'
import { orElse } from '../../shared/io-errors.ts'
import { devicePath } from '../../shared/system/paths.ts'
import { printable } from '../../shared/width.ts'
import { deviceTopic } from '../../work/channel/devices.ts'
import type { Post } from '../../work/channel/topic.ts'
import { say } from './say.ts'

/** The plans that people were told about, each with the sentences on devices and folders of this host. */
const announced = new WeakMap<Plan, Set<string>>()

export interface Announced {
  readonly plan: Plan
  /** What the plan writes and deletes, if the command can say that in fewer words than the plan. It may have several lines. */
  readonly announcement?: string | undefined
  /** Only for `paceline load`, whose advice names its own flags: the command as it was typed. */
  readonly line?: string | undefined
}

/**
 * Prints a plan's notices on standard error, and then what the plan writes and deletes, or `announcement` instead. `agents`: from the
 * command line. `hostBytes`: memory of the agents' host, if it is known.
 */
export function tellNotices(
  { plan, announcement, line }: Announced,
  agents: number | null,
  hostBytes: number | null = null,
): void {
  if (!announced.has(plan)) announced.set(plan, new Set())
  const { notices, effects } = announcePlan(plan, agents, hostBytes, line !== undefined)
  for (const notice of notices) say(`note: ${notice}`)
  for (const effect of announcement?.split('\n') ?? effects) say(printable(effect))
}

/**
 * Prints a note if the plan's buckets go to a public cloud because nothing names another server. It is for agents on this host, which have
 * the same environment. `endpoint`: from the command line.
 */
export async function tellImpliedClouds(plan: Plan, endpoint: string | null): Promise<void> {
  const notes = await Promise.all(tenantsOf(plan).map(({ uris, options }) => impliedClouds(uris, endpoint, options)))
  for (const note of new Set(notes.flat())) {
    say(`note: ${note}. For another server, use --endpoint`)
  }
}

/** Prints what the plan's raw devices contain, for agents on this host. If a device can't be read, the agents report why. */
export function tellDevices(plan: Plan, agents: readonly string[]): void {
  const uris = new Set(agents.flatMap((agent) => plan.placesFor(agent).flatMap(({ uri }) => devicePath(uri) ?? [])))
  for (const text of new Set([...uris].flatMap((uri) => orElse(() => describeDevice(lookAtDevice(uri)), [])))) {
    announced.get(plan)?.add(text)
    say(printable(`${text}.`))
  }
}

/**
 * Prints the working folder of fio for agents on this host. Agents on other hosts report their folders themselves. `allow`: from the
 * command line.
 */
export function tellWorkingFolder(plan: Plan, allow: readonly string[]): void {
  const text = describeFolder(workingFolder({ ...resolveContainment(allow, true), currentFolder: process.cwd() }))
  announced.get(plan)?.add(text)
  say(printable(`${text}.`))
}

/**
 * Returns the line to print for an agent's message about its raw device or its working folder. Null for other messages, if the command has
 * announced that text before the start, or if `tellNotices` wasn't called for the plan, as when a program runs it. It doesn't remember the
 * lines that it returns.
 */
export function deviceLine(plan: Plan, { topic, message }: Post): string | null {
  const news = topic === deviceTopic.name ? deviceTopic.schema.parse(message) : null
  return news !== null && announced.get(plan)?.has(news.text) === false
    ? printable(`${news.agent}: ${news.text}.`)
    : null
}
