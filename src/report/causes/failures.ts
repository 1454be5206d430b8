/** Words the failure of agents that has ended a plan. A common failure is worded from its code, and any other shows the agent's message. Pure. */

import { someOf } from '../../barrier/mod.ts'
import type { RunSummary, StageSummary, TargetOnStorage } from '../../criteria/mod.ts'
import { listed } from '../../shared/format.ts'

type Failed = StageSummary['agents']

/** Where the agents have their credentials from, if the command knows it. */
export interface Keys {
  /** Of `--env-file`. */
  readonly file: string | null
}

interface Facts {
  readonly stage: string
  readonly target: TargetOnStorage
  /** The storage's answer in brackets: "(403 SignatureDoesNotMatch)". */
  readonly answer: string
  readonly keys: Keys | undefined
}

/** Parts of sentences, without a capital and a full stop. */
interface FailureText {
  readonly cause: string
  /** Missing if the usual advice for the failure holds. */
  readonly step?: string
}

const rejected =
  (key: string, variable: string) =>
  ({ target, answer, keys }: Facts): FailureText => {
    const place = keys?.file == null ? ', or the profile in ~/.aws/credentials' : ` in ${keys.file}`
    const isKnown = keys !== undefined && target.uri.startsWith('s3:')
    return {
      cause: `the server at ${serverOf(target)} rejected the ${key} ${answer}`,
      step: isKnown ? `check ${variable}${place}` : `check the ${key}`,
    }
  }

const missing =
  (thing: string) =>
  ({ target, answer }: Facts): FailureText => ({
    cause: `the server at ${serverOf(target)} has no ${thing} "${target.uri.split('/')[2]}" ${answer}`,
    step: `correct the name, or add --set create_bucket=true to create the ${thing}`,
  })

/** By the code of the error that the storage gave. */
const COMMON: Readonly<Record<string, (facts: Facts) => FailureText>> = {
  SignatureDoesNotMatch: rejected('secret key', 'AWS_SECRET_ACCESS_KEY'),
  InvalidAccessKeyId: rejected('access key', 'AWS_ACCESS_KEY_ID'),
  RequestTimeTooSkewed: ({ target, answer }) => ({
    cause: `the clocks of the agent and of the server at ${serverOf(target)} differ too much ${answer}`,
    step: 'set both clocks, for example with NTP',
  }),
  NoSuchBucket: missing('bucket'),
  ContainerNotFound: missing('container'),
  ENOSPC: ({ stage, target: { mountPoint, uri }, answer }) => ({
    cause: `the file system at ${mountPoint || uri} ran out of space during ${stage} ${answer}`,
  }),
}

/** With any other code, the error may be that of a command or a log, and not of the target. */
const OF_TARGET = ['FORBIDDEN', 'NOT_REACHABLE', 'NOT_WRITABLE', 'PREPARE_INCOMPLETE', 'TOO_MANY_ERRORS']

/** Says why these agents have failed in `stage`. It names them if the run has others. */
export function describeFailures(
  failed: Failed,
  stage: string,
  { agents = [], storage = [], machines = [] }: Partial<Pick<RunSummary, 'agents' | 'storage' | 'machines'>>,
  keys?: Keys,
): FailureText {
  const names = failed.map(({ name }) => name)
  const isOfAll = names.length >= agents.length
  const [{ code = '', cause = '', reason = '', reply } = {}] = failed
  const [target, ...others] = storage.filter((one) => one.agents.some((agent) => names.includes(agent)))

  // With several targets, only the message says which one it was.
  const isCommon =
    Object.hasOwn(COMMON, cause) &&
    OF_TARGET.includes(code) &&
    failed.every((one) => one.cause === cause) &&
    others.every(({ uri }) => uri === target?.uri)
  if (isCommon && target !== undefined) {
    const answer = reply?.code === cause ? `(${reply.status} ${cause})` : `(${cause})`
    const text = COMMON[cause]?.({ stage, target, answer, keys }) ?? { cause }

    // The first failure stops the other agents, which would have failed in the same way on the same host.
    const isOneHost = new Set(machines.map(({ host }) => host)).size === 1
    return isOfAll || isOneHost ? text : { ...text, cause: `on ${someOf(names)}, ${text.cause}` }
  }

  const byReason = [...Map.groupBy(failed, (one) => one.reason)]
  if (byReason.length === 1)
    return { cause: `stage ${stage} failed${isOfAll ? '' : ` on ${someOf(names)}`}: ${reason}` }

  const parts = byReason.map(([own, same]) => `on ${listed(same.map(({ name }) => name))}: ${own.replace(/\.$/, '')}`)
  return { cause: `stage ${stage} failed ${parts.join('; ')}` }
}

/** An object store has its address in place of a device. */
function serverOf({ device }: TargetOnStorage): string {
  return URL.parse(device)?.host || device
}

/**
 * Returns the error codes of these agents as the end of a sentence, " [ENOSPC]", to look up in docs/reference/troubleshooting.md. Empty if
 * there are none.
 */
export function codesOf(agents: Failed): string {
  const codes = [...new Set(agents.flatMap(({ code }) => code || []))]
  return codes.length === 0 ? '' : ` [${codes.join(', ')}]`
}
