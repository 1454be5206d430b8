/** Under srun, each task removes the run's own folders from its node. A task that prints a verdict must first know how that has gone. */

import { someOf } from '../../../barrier/mod.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { leftFolder } from '../../session/left-files.ts'
import type { Aftermath, Outcome } from '../../session/outcome.ts'
import { removalCommand } from '../../session/own-folders.ts'
import { say } from '../../terminal/say.ts'
import { HEALTHY_STOP_MS, lossesIn } from '../leave.ts'
import { hearNews, type Line, tellNews } from './removal-news.ts'

/** The tasks of one step of srun, as one of them sees them. */
export interface Tasks extends Pick<Line, 'port' | 'secret'> {
  /** The name of this task's agent. */
  readonly own: string
  /** The agents with their nodes. That of the first task comes first. */
  readonly agents: readonly { readonly name: string; readonly target: string }[]
  readonly ownFolders: readonly string[]
}

/** One task's removal of the run's own folders. */
export interface Removal {
  readonly end: Outcome | null
  /** Resolves to the folders that stay on this node. */
  readonly left: Promise<readonly string[]>
  readonly aftermath: Aftermath
  readonly quit: AbortSignal | undefined
}

/** Returns the first of these agents that the last stage has counted. Its task writes the results if the first one may be dead. */
export function firstRemaining(names: readonly string[], { summary }: Outcome): string | undefined {
  return names.find((name) => summary?.stages.at(-1)?.counted.includes(name))
}

/**
 * After a completed plan, tells the tasks that print a verdict what stays on this node. If this task is one of them, it adds to `aftermath`
 * what stays on the others. A node that doesn't tell may still have all folders.
 */
export async function shareRemoval(tasks: Tasks, { end, left, aftermath, quit }: Removal): Promise<void> {
  const { own, agents, ownFolders, port, secret } = tasks
  if (end?.status !== 'completed' || ownFolders.length === 0) return

  const names = agents.map(({ name }) => name)
  const printers = [names[0], firstRemaining(names, end)]
  const lost = lossesIn(end)
  const others = agents.filter(({ name }) => name !== own)
  const living = lost.has(own) ? [] : others.filter(({ name }) => !lost.has(name))
  const line = { port, secret, patienceMs: HEALTHY_STOP_MS, quit }

  // A task that prints has the results to write before it listens.
  const telling = living
    .filter(({ name }) => printers.includes(name))
    .map(async ({ target }) => {
      await tellNews({ name: own, left: [...(await left)] }, target, { ...line, patienceMs: 2 * HEALTHY_STOP_MS })
    })
  if (printers.includes(own)) {
    const [heard] = await Promise.all([hearOrWarn(living, line), left])
    noteNodes(
      others.map(({ name, target }) => ({ target, left: heard.get(name) })),
      ownFolders,
      aftermath,
    )
  }
  await Promise.all(telling)
}

async function hearOrWarn(agents: Tasks['agents'], line: Line): ReturnType<typeof hearNews> {
  const names = agents.map(({ name }) => name)
  try {
    return await hearNews(names, line)
  } catch (error) {
    say(`warning: cannot listen for the other tasks of srun: ${describeFailure(error).message}`)
    return new Map()
  }
}

interface OtherNode {
  readonly target: string
  /** Undefined if its task hasn't told. */
  readonly left: readonly string[] | undefined
}

function noteNodes(nodes: readonly OtherNode[], ownFolders: readonly string[], aftermath: Aftermath): void {
  const note = (folders: readonly string[], sentence: string): void => {
    aftermath.data.push(`${sentence} To remove it, run this there:`, `  ${removalCommand(folders)}`)
    aftermath.left.push(...folders.map(leftFolder))
  }

  const keeping = nodes.filter(({ left = [] }) => left.length > 0).map(({ target }) => target)
  const kept = ownFolders.filter((folder) => nodes.some(({ left }) => left?.includes(folder)))
  if (keeping.length > 0) note(kept, `The test data couldn't be removed from ${someOf(keeping)}.`)

  const silent = nodes.filter(({ left }) => left === undefined).map(({ target }) => target)
  if (silent.length > 0)
    note(ownFolders, `No word has come from ${someOf(silent)}, so the test data may still be there.`)

  aftermath.isRemoved = aftermath.left.length === 0
}
