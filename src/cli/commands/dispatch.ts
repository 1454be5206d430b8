/** argv -> command -> exit code. Prints expected errors without a stack. */

import type { Options } from '../arguments/command-table.ts'
import { type CommandLine, parseCommandLine } from '../arguments/parse-arguments.ts'
import { PlanError } from '../language/errors.ts'
import { describeFailure, type Failure } from '../shared/failure.ts'
import { printJson } from '../terminal/json.ts'

/** Resolves to the exit code; never rejects. */
export async function runCommand(argv: readonly string[]): Promise<number> {
  try {
    return await dispatch(parseCommandLine(argv, process.env))
  } catch (error) {
    // With --json there is always a document.
    if (argv.includes('--json')) printJson(failureDocument(error, argv[0]))
    return printFailure(error)
  }
}

/** Returns the exit code. */
export function printFailure(error: unknown): number {
  const failure = describeFailure(error)
  if (failure.expected) process.stderr.write(`paceline: ${failure.message}${codeShown(failure)}\n`)
  else process.stderr.write(`paceline: this is a bug in Paceline, please report it: ${stackOf(error)}\n`)
  return failure.exitCode
}

/** Loads each command only when needed: loading libp2p alone takes longer than most commands do. */
async function dispatch(command: CommandLine): Promise<number> {
  switch (command.name) {
    case 'help': {
      const { renderHelp } = await import('../arguments/help.ts')
      process.stdout.write(renderHelp(command.topic))
      return 0
    }
    case 'version': {
      const { describeVersion } = await import('../shared/version.ts')
      process.stdout.write(`${describeVersion()}\n`)
      return 0
    }
    case 'run':
      return await runPlan(command.options)
    case 'profile':
      return await (await import('./profile.ts')).profileTarget(command.options)
    case 'replay':
      return await (await import('./replay.ts')).replayLog(command.options)
    case 'node':
      return await (await import('./node.ts')).runNode(command.options)
    case 'submit':
      return await (await import('./submit.ts')).submitPlan(command.options)
    case 'status':
      return await (await import('./status.ts')).showStatus(command.options)
    case 'abort':
      return await (await import('./abort.ts')).abortPlan(command.options)
    case 'validate':
      return await (await import('./validate.ts')).validatePlan(command.options)
    case 'report':
      return await (await import('./report.ts')).rebuildReport(command.options)
    case 'meet':
      return await (await import('./meet.ts')).meet(command.options)
    case 'verify':
      return await (await import('./verify.ts')).verifyResults(command.options)
    case 'keygen':
      return await (await import('./keygen.ts')).makeKey(command.options)
    case 'completion': {
      const { completionScript } = await import('../arguments/completion/mod.ts')
      process.stdout.write(completionScript(command.options.shell))
      return 0
    }
  }
}

async function runPlan(command: Options<'run'>): Promise<number> {
  if (command.attach === null) return await (await import('../launch/launch.ts')).launch(command)
  return await (await import('../launch/remote/attach-hosts.ts')).attachToRun(command, command.attach)
}

/** The code, to look up in docs/troubleshooting.md. Messages about a plan or the command line need none. */
function codeShown({ code, message }: Failure): string {
  return code === 'USAGE' || message.includes('\n') ? '' : ` [${code}]`
}

function failureDocument(error: unknown, command: string | undefined): object {
  const { code, message, exitCode: exit } = describeFailure(error)
  const placed = error instanceof PlanError ? error.problems : []
  const problems = placed.length > 0 ? placed : [{ line: null, column: null, message }]
  return { error: { code, message }, ...(command === 'validate' ? { problems } : {}), exit }
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
