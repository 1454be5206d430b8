/**
 * The command's side of the helper. A helper starts with the first request for a host, and stays for the next ones, because Node starts
 * slowly on a starved host. A request that finds it busy starts another one, so a call that hangs holds up no other.
 */

import { fewAtOnce } from '../../../../shared/few-at-once.ts'
import { problemIn } from '../../../../shared/system/host-error.ts'
import { ownVersion } from '../../../../shared/system/version.ts'
import { say } from '../../../terminal/say.ts'
import { COPIES_AT_ONCE, installProgram } from '../copy-program.ts'
import type { Host } from '../host.ts'
import { programFor } from '../program.ts'
import { surveyHost } from '../survey.ts'
import { type AskOptions, HelperConnection, NoProgram, Unheard } from './connection.ts'
import { type AnswerTo, answerSchemas, type Request } from './requests.ts'

/** Sends a request to the helper on a host, and returns its answer. Throws `NoAnswer`, or an error with the helper's own message. */
export async function askHelper<Type extends Request['type']>(
  host: Host,
  request: Request & { readonly type: Type },
  options: AskOptions = {},
): Promise<AnswerTo<Type>> {
  return answerSchemas[request.type].parse(await answerOf(host, request, options)) as AnswerTo<Type>
}

async function answerOf(host: Host, request: Request, options: AskOptions): Promise<unknown> {
  try {
    if (host.idle instanceof HelperConnection && host.idle.isFresh) return await host.idle.ask(request, options)
  } catch (error) {
    // It may have ended while the request was on its way.
    if (!(error instanceof Unheard)) throw error
  }

  try {
    return await new HelperConnection(host).ask(request, options)
  } catch (error) {
    if (!(error instanceof NoProgram)) throw error
    await copies.getOrInsertComputed(host, () => copyProgram(host, error.home).catch(warnOfProgram))
  }

  return await new HelperConnection(host).ask(request, options).catch((error: unknown) => {
    if (error instanceof NoProgram) warnOfProgram(error)
    throw error
  })
}

/** A host gets one try, although it is asked again and again. */
const copies = new WeakMap<Host, Promise<void>>()
const inTurn = fewAtOnce(COPIES_AT_ONCE)

async function copyProgram(host: Host, home: string): Promise<void> {
  const facts = await surveyHost(host, 0, [])
  const program = await programFor(facts.platform)
  sayOnce('copy', `Copying the program to the hosts that lack Paceline ${ownVersion()}`)
  const why = await inTurn(() => installProgram(host, { ...facts, home }, program))
  if (why !== null) throw new Error(`${home} can't hold it (${why})`)
}

function warnOfProgram(error: unknown): void {
  const what = `some hosts lack Paceline ${ownVersion()}, so their agents can't be stopped, and their files stay`
  sayOnce('warning', `warning: ${what}: ${problemIn(error)}. Mend that, or use the release that has started the run`)
}

/** Many hosts have the same problem. */
const said = new Set<string>()

function sayOnce(topic: string, text: string): void {
  if (!said.has(topic)) say(text)
  said.add(topic)
}
