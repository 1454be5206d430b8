/**
 * Keeps temporary credentials from stage to stage, and outlasts the passing errors of their issuer. Otherwise all agents would ask at the
 * start of each stage, and one failure among them would end a long run.
 */

import { sleep } from '../../system/clock.ts'
import { PATIENCE_MS, PassingError } from './passing-errors.ts'

/** A stage only starts with credentials that last this long, unless the issuer fails, ms. While it runs, its clients renew them. */
const LEFT_MS_MIN = 60_000
/** Between attempts, ms. It doubles each time. Azure's service takes five requests a second. */
const PAUSE_MS = { first: 250, longest: 8000 } as const

interface Expiring {
  /** Ms since the epoch; null: never. */
  readonly expiresAt: number | null
}

/** Gets credentials with `ask`, or gives those of an earlier call. */
export type Keeper = <T extends Expiring>(ask: () => Promise<T>) => Promise<T>

/** By identity. Each identity always has the same type of credentials. */
const kept = new Map<string, Expiring>()
let openPlans = 0

/**
 * Lets this thread cache temporary credentials until `closing` is aborted at the end of a plan. Before the next plan, the user may have
 * logged in as somebody else.
 */
export function keepCredentialsUntil(closing: AbortSignal): void {
  if (closing.aborted) return

  openPlans++
  closing.addEventListener('abort', () => {
    openPlans--
    kept.clear()
  })
}

/**
 * Returns the Keeper for the start of a stage. It gives the identity's cached credentials if they last long enough, and otherwise fetches
 * new ones, retrying transient errors. If that fails, it gives the cached ones unless they have expired.
 */
export function keeperForStart(identity: string, signal?: AbortSignal): Keeper {
  return async <T extends Expiring>(ask: () => Promise<T>): Promise<T> => {
    const known = kept.get(identity) as T | undefined
    const leftMs = (): number => (known?.expiresAt ?? 0) - Date.now()
    if (known !== undefined && leftMs() > LEFT_MS_MIN) return known

    // An issuer that has answered before exists, so each passing error gets the longest time.
    const patienceOf = ({ patienceMs }: PassingError): number => (known === undefined ? patienceMs : PATIENCE_MS.update)
    try {
      return keep(identity, await patiently(ask, patienceOf, signal))
    } catch (error) {
      if (known !== undefined && leftMs() > 0) return known
      throw error
    }
  }
}

/**
 * Returns the Keeper for a running stage, which always fetches new credentials and caches them. Refused requests may wait for it, and its
 * client tries again anyway, so it gives up sooner than at the start of a stage.
 */
export function keeperForRenewal(identity: string): Keeper {
  const patienceOf = ({ patienceMs }: PassingError): number => Math.min(patienceMs, PATIENCE_MS.unreached)
  return async (ask) => keep(identity, await patiently(ask, patienceOf))
}

function keep<T extends Expiring>(identity: string, credentials: T): T {
  if (openPlans > 0 && credentials.expiresAt !== null) kept.set(identity, credentials)
  else kept.delete(identity)
  return credentials
}

/** The last attempt begins after the patience has ended. */
async function patiently<T>(
  ask: () => Promise<T>,
  patienceOf: (error: PassingError) => number,
  signal?: AbortSignal,
): Promise<T> {
  const from = performance.now()
  let patienceMs = 0

  for (let pauseMs: number = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.longest)) {
    const askedAfterMs = performance.now() - from
    try {
      return await ask()
    } catch (error) {
      const passing = passingErrorIn(error)
      if (passing === null) throw error

      patienceMs = Math.max(patienceMs, patienceOf(passing))
      if (askedAfterMs >= patienceMs) throw error
    }
    // By chance, the agents soon ask at different moments.
    await sleep(Math.min((pauseMs * (1 + Math.random())) / 2, from + patienceMs - performance.now()), signal)
  }
}

function passingErrorIn(error: unknown): PassingError | null {
  if (error instanceof PassingError) return error
  return error instanceof Error ? passingErrorIn(error.cause) : null
}
