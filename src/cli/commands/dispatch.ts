/** argv -> command -> exit code. Prints expected errors without a stack. */

import { PlanError, type PlanProblem } from '../../plan/language/errors.ts'
import { EXIT_INTERRUPTED } from '../../shared/exit-codes.ts'
import { describeFailure } from '../../shared/system/failure.ts'
import type { Options } from '../arguments/command-table.ts'
import { type CommandLine, notesOnValues, parseCommandLine, UnknownKeyFlag } from '../arguments/parse-arguments.ts'
import { runsHere } from '../arguments/where.ts'
import { AgentProcess, AWAIT_START } from '../launch/local/agent-process.ts'
import { Stopped, unlessStopped } from '../session/stop.ts'
import { printJson } from '../terminal/json.ts'
import { repeatVerdict, say, sayVerdict } from '../terminal/say.ts'

/** Commands whose last line starts with a verdict. */
const WITH_VERDICT = ['run', 'submit', 'load', 'profile', 'check', 'diagnose', 'replay', 'verify']
/** Commands that take a job file of fio as their plan. */
const WITH_PLAN = ['run', 'submit', 'validate']
/** Commands that usually need a local agent at once. */
const WITH_AGENT = ['run', 'load']
/** Commands that answer even an early signal themselves. */
const WITH_OWN_SIGNALS = ['node', 'meet', 'capture']
const EXIT_USAGE = 2

/** Runs the command that the arguments after "paceline" name, and returns its exit code. Never rejects: it prints errors itself. */
export async function runCommand(argv: readonly string[]): Promise<number> {
  // What follows -- is for another program.
  const json = argv.slice(0, argv.includes('--') ? argv.indexOf('--') : undefined).includes('--json')
  const [name = ''] = argv
  // The agent's process starts while this one still loads. `dismiss` ends it if no run takes it.
  if (WITH_AGENT.includes(name)) AgentProcess.startAhead()

  try {
    const start = () => parseAndRun(argv)
    const exit = await (WITH_OWN_SIGNALS.includes(name) ? start() : unlessStopped(start))
    repeatVerdict()
    return exit
  } catch (error) {
    if (error instanceof Stopped && name === 'validate') return EXIT_INTERRUPTED
    if (error instanceof Stopped) return (await import('../session/ending.ts')).tellEarlyStop(error.by, json)

    // With --json there is always a document.
    if (json) printJson(failureDocument(error, argv[0]))
    const exit = printFailure(error)
    // A wrong command line, plan or run ID tests nothing, so it has no verdict.
    const isWrongInput = exit === EXIT_USAGE || describeFailure(error).code === 'RUN_UNKNOWN'
    if (!isWrongInput && WITH_VERDICT.includes(name))
      sayVerdict({ verdict: exit === EXIT_INTERRUPTED ? 'unfinished' : 'failed', detail: '', exit, json })
    return exit
  } finally {
    await AgentProcess.dismiss()
  }
}

async function parseAndRun(argv: readonly string[]): Promise<number> {
  // Paceline starts these two itself: a local agent, and the helper on a host.
  if (argv[0] === 'node' && argv.at(-1) === AWAIT_START)
    return await (await import('./local-agent.ts')).runLocalAgent(argv.slice(0, -1))
  if (argv[0] === 'on-host') return await (await import('../launch/remote/helper/serve.ts')).runHelper()

  // The parser doesn't know fio's options. `load` refuses them, and offers its own flags. Commands with a job file of fio take them.
  if (argv[0] === 'load') await (await import('./load/fio/offer.ts')).refuseFioFlags(argv.slice(1))
  const words = WITH_PLAN.includes(argv[0] ?? '') ? await (await import('./fio-options.ts')).withFioOptions(argv) : argv

  const line = await parseOrAdvise(words)
  if (!hasLocalAgents(line)) await AgentProcess.dismiss()
  if ('options' in line) for (const note of notesOnValues(words, process.env)) say(`note: ${note}`)

  return await dispatch(line, argv)
}

async function parseOrAdvise(words: readonly string[]): Promise<CommandLine> {
  try {
    return parseCommandLine(words, process.env)
  } catch (error) {
    if (!(error instanceof UnknownKeyFlag)) throw error
    throw await (await import('./flag-advice.ts')).withTriedAdvice(error, process.env)
  }
}

/** Prints an error for the user, and returns its exit code. An unexpected error is printed as a bug, with its stack. */
export function printFailure(error: unknown): number {
  const { expected, code, message, exitCode } = describeFailure(error)
  // The code, for docs/reference/troubleshooting.md, ends the first line. Further lines may be an excerpt of the plan, or a command to copy.
  if (expected) say(`paceline: ${message.replace(/$/m, ` [${code}]`)}`)
  else say(`paceline: this is a bug in Paceline, please report it: ${stackOf(error)}`)
  return exitCode
}

/** Runs a parsed command. It imports each one only when needed, because loading libp2p alone takes longer than most commands do. */
async function dispatch(command: CommandLine, argv: readonly string[]): Promise<number> {
  switch (command.name) {
    case 'help': {
      const { renderHelp } = await import('../arguments/help.ts')
      process.stdout.write(renderHelp(command.topic))
      return 0
    }
    case 'version': {
      const { describeVersion } = await import('../../shared/system/version.ts')
      process.stdout.write(`${describeVersion()}\n`)
      return 0
    }
    case 'run':
      return await runPlan(command.options)
    case 'load':
      return await (await import('./load/load.ts')).runLoad(command.options, argv)
    case 'profile':
      return await (await import('./profile/profile.ts')).profileTarget(command.options)
    case 'check':
      return await (await import('./check.ts')).checkTarget(command.options)
    case 'diagnose':
      return await (await import('./diagnose.ts')).diagnoseTargets(command.options)
    case 'accept':
      return await (await import('./accept.ts')).acceptTarget(command.options)
    case 'capture':
      return await (await import('./capture/capture.ts')).captureProgram(command.options)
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
      return await (await import('./report.ts')).runReport(command.options, argv)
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

/** Runs `paceline run`: starts a new run, resumes one, or attaches to one. Returns the exit code. */
async function runPlan(command: Options<'run'>): Promise<number> {
  if (command.resume !== null) return await (await import('../launch/resume.ts')).resumeRun(command, command.resume)
  if (command.attach === null) return await (await import('../launch/launch.ts')).launch(command)
  return await (await import('../launch/remote/attach-hosts.ts')).attachToRun(command, command.attach)
}

/** Tells whether the line is a `run` or a `load` whose agents run on this machine. */
function hasLocalAgents(line: CommandLine): boolean {
  if (line.name === 'run' && line.options.attach !== null) return false
  return (line.name === 'run' || line.name === 'load') && runsHere(line.options)
}

/** Returns what `--json` prints for an error. For `validate`, the document also lists the plan's problems. */
function failureDocument(error: unknown, command: string | undefined): object {
  const { code, message, exitCode: exit } = describeFailure(error)
  const placed = error instanceof PlanError ? error.problems.map(withoutPlaceOfFlag) : []
  const problems = placed.length > 0 ? placed : [{ line: null, column: null, message }]
  return { error: { code, message }, ...(command === 'validate' ? { problems } : {}), exit }
}

/** Returns the problem with null for its line and column if it comes from a flag, which line 0 stands for. */
function withoutPlaceOfFlag(problem: PlanProblem): object {
  return problem.line === 0 ? { ...problem, line: null, column: null } : problem
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
