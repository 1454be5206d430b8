/**
 * An agent needs about as long to load its code as a command needs to check its plan. So the command starts the process of its first agent
 * early, and later sends it its arguments. Until then, the process opens no file and no socket, and ends with its standard input.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync, readSync } from 'node:fs'
import { orElse } from '../../../shared/io-errors.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { ownProgramOnNode } from './own-program.ts'

const EARLY_ARGUMENTS = ['node', '--stop-on-eof', '--arguments-follow']
/** A killed process that is still there after this time waits for a dead mount. */
const KILLED_MS = 2000
const NEWLINE = 0x0a

/** What a process otherwise gets at its start. */
export interface AgentStart {
  readonly args: readonly string[]
  /** Added to its environment. */
  readonly variables: Readonly<Record<string, string>>
  /** The files for its standard output and standard error. */
  readonly outputs: readonly [string, string]
}

/** The process that waits for its arguments. Null after it has got them, or has ended. */
let waiting: ChildProcess | null = null

/**
 * Starts the process of a local agent, calls `run`, and kills that process afterwards if `run` hasn't taken it. On Deno it only calls
 * `run`, because the permissions of an agent depend on the plan.
 */
export async function withEarlyAgent<Result>(run: () => Promise<Result>): Promise<Result> {
  if (process.versions.deno !== undefined) return await run()

  const [program, ...before] = ownProgramOnNode()
  // After any failure, the usual start follows, and reports it.
  const child = orElse(
    () => spawn(program, [...before, ...EARLY_ARGUMENTS], { stdio: ['pipe', 'ignore', 'ignore'] }),
    null,
  )
  if (child === null) return await run()

  waiting = child.pid === undefined ? null : child
  const ended = new Promise((resolve) => child.on('exit', resolve).on('error', resolve)).then(() => {
    waiting = null
  })
  try {
    return await run()
  } finally {
    if (waiting?.kill('SIGKILL') === true) await atMost(KILLED_MS, ended)
  }
}

/** Makes the waiting process an agent, and returns it. Null if there is none. */
export function takeEarlyAgent(start: AgentStart): ChildProcess | null {
  const child = waiting
  waiting = null
  // The caller learns from its 'exit' event if it has just ended.
  child?.stdin?.on('error', () => {}).write(`${JSON.stringify(start)}\n`)
  return child
}

/** Tells whether `withEarlyAgent` has started this process. */
export function isEarlyAgent(argv: readonly string[]): boolean {
  return argv.length === EARLY_ARGUMENTS.length && argv.every((word, at) => word === EARLY_ARGUMENTS[at])
}

/**
 * In the early process: blocks until the command has sent the `AgentStart`, applies it, and returns its arguments. Null if the command has
 * ended first. No other thread may open a file meanwhile.
 */
export function receiveStart(): readonly string[] | null {
  const line = readLine()
  if (line === null) return null

  const { args, variables, outputs }: AgentStart = JSON.parse(line)
  Object.assign(process.env, variables)
  for (const [at, file] of outputs.entries()) reopen(1 + at, file)
  return args
}

/** The command writes nothing after this line, so no input is lost. */
function readLine(): string | null {
  const chunks: Buffer[] = []
  while (chunks.at(-1)?.at(-1) !== NEWLINE) {
    const chunk = Buffer.alloc(4096)
    const bytes = readSync(0, chunk)
    if (bytes === 0) return null
    chunks.push(chunk.subarray(0, bytes))
  }
  return Buffer.concat(chunks).toString()
}

/** Node has no dup2. But a new file gets the lowest free descriptor. */
function reopen(fd: number, file: string): void {
  closeSync(fd)
  if (openSync(file, 'a') !== fd) throw new Error(`${file} did not get the descriptor ${fd}`)
}
