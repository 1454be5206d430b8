/** Plays a case against the pure parts: the planner, each agent's inventory, the shares of listings, and the choices of a lane. */

import type { Plan, PlanStage } from '../../../src/plan/mod.ts'
import { IoError } from '../../../src/shared/io-errors.ts'
import { crewOf } from '../../../src/work/crew.ts'
import { afterStage } from '../../../src/work/inventory/after.ts'
import { withCommonFolders } from '../../../src/work/inventory/common-folders.ts'
import { type Receipt, receiptOf } from '../../../src/work/inventory/effects.ts'
import { EMPTY_INVENTORY } from '../../../src/work/inventory/inventory.ts'
import { foldersOfTwins, withSameFolders } from '../../../src/work/inventory/twins.ts'
import { effectsOf } from '../../../src/work/kinds/effects.ts'
import { asMadeUp } from '../../../src/work/results/result.ts'
import { agentsOf, type Case, hasStorageOnEachHost, type Loss } from '../case.ts'
import { belowTarget } from '../names.ts'
import type { Evidence, Iteration } from '../oracle/evidence.ts'
import { MemoryStorage, objectsBefore } from '../storage.ts'
import { iterationsOf, validate } from '../validate.ts'
import { Client } from './client.ts'
import { type Armed, armCleanup, armLoad, armPrepare, NOTHING_DONE, type PureAgent } from './stages.ts'
import { checkFolders } from './validation.ts'

const REQUESTS_BEFORE_LOSS = { 'before its work': 0, 'during its work': 3, 'after its work': Number.POSITIVE_INFINITY }

/** `fold` takes the place of `afterStage`, to plant faults. */
export async function playPure(given: Case, fold = afterStage): Promise<Evidence> {
  const plan = validate(given)
  if ('problems' in plan) return plan
  if (given.impossibleStage !== undefined) return { iterations: [], log: [], final: [] }

  const storage = new MemoryStorage(objectsBefore(given))
  const iterations: Iteration[] = []
  try {
    for await (const iteration of run(given, plan, storage, fold)) iterations.push(iteration)
    return { iterations, log: storage.log, final: storage.snapshot() }
  } catch (error) {
    if (!(error instanceof IoError)) throw error
    return { iterations, log: storage.log, final: storage.snapshot(), abort: error.message }
  }
}

async function* run(
  given: Case,
  plan: Plan,
  storage: MemoryStorage,
  fold: typeof afterStage,
): AsyncIterable<Iteration> {
  let members = agentsOf(given)
  const inventories = new Map(members.map((agent) => [agent, plan.objects?.beforeRun(agent, members)]))
  const all = iterationsOf(plan)

  for (const iteration of all.values().filter(({ step }) => (step.agents ?? 0) <= members.length)) {
    const planned = plan.stages[iteration.sequence - 1] as PlanStage
    const loss = iteration === all.find(({ stage }) => stage === given.loss?.stage) ? given.loss : undefined
    // The process that comes back does a prepare or a cleanup again.
    const isRepeated = loss?.comesBack === true && ['prepare', 'cleanup'].includes(planned.type)
    const lost = isRepeated ? undefined : loss
    const before = storage.snapshot()
    storage.iteration = iteration.sequence
    checkFolders(given, planned, members, before)

    const players = members.map((agent) => {
      const requests = agent === lost?.agent ? REQUESTS_BEFORE_LOSS[lost.moment] : Number.POSITIVE_INFINITY
      return {
        client: new Client(agent, given, storage, requests),
        context: contextOf(agent, members, given, plan, planned),
        effects: effectsOf(planned.workFor(agent, members)),
        inventory: inventories.get(agent) ?? EMPTY_INVENTORY,
      }
    })
    const armed = await Promise.all(
      players.map((player) =>
        arm(effectsOf(withCommonFolders(planned.workFor(player.context.agent, members), player.inventory)), player),
      ),
    )

    const isOneStorage = !hasStorageOnEachHost(given.site)
    const receipts = new Map<string, Receipt>(
      players.map((player, at) => {
        const { context, effects } = player
        const receipt = receiptOf((armed[at] as Armed)())
        // An agent only finds the markers of those that were quicker.
        const sees = members.slice(0, at).filter((agent) => agent !== lost?.agent)
        const proof = isOneStorage && { seesLocks: planned.validates === true, sees }
        const sameFolders = effects.prepares === undefined ? [] : sameFoldersOf(effects, player)
        return [context.agent, { ...receipt, forInventory: { ...receipt.forInventory, ...proof, sameFolders } }]
      }),
    )
    receipts.delete(lost?.agent ?? '')
    if (lost !== undefined && planned.spec.isMadeUp) await makeUpFor(lost, planned, players, receipts)
    for (const { context, effects, inventory } of players) {
      inventories.set(context.agent, fold(inventory, effects, { crew: context, receipts, late: [], variant: 1 }))
    }

    yield { ...iteration, members, before, reported: players.map(({ client }) => client.report) }
    if (loss !== undefined && !loss.comesBack) members = members.filter((agent) => agent !== loss.agent)
  }
}

/** The others do the share of the lost agent, and add that to their receipts. */
async function makeUpFor(
  loss: Loss,
  planned: PlanStage,
  players: readonly PureAgent[],
  receipts: Map<string, Receipt>,
): Promise<void> {
  const began = players.map(({ context }) => context.agent)
  const helpers = began.filter((agent) => agent !== loss.agent)
  const makeUp = { began, helpers, lost: [loss.agent], hadFinished: loss.moment === 'after its work' }

  const armed = new Map<string, Armed>()
  for (const player of players.filter(({ context }) => context.agent !== loss.agent)) {
    const { agent } = player.context
    const context = crewOf({
      ...player.context,
      makeUp,
      gone: makeUp.lost,
      heirOf: planned.cleans && agent === helpers[0] ? makeUp.lost : [],
    })
    const work = withCommonFolders(planned.workFor(agent, began), player.inventory)
    armed.set(agent, await arm(effectsOf(work), { ...player, context }))
  }

  for (const [agent, run] of armed) {
    const { madeUp } = asMadeUp(run(), makeUp, makeUp.lost)
    receipts.set(agent, { ...(receipts.get(agent) as Receipt), ...(madeUp && { madeUp }) })
  }
}

function contextOf(agent: string, agents: readonly string[], given: Case, plan: Plan, planned: PlanStage) {
  const agentIndex = agents.indexOf(agent)
  return crewOf({
    run: 'generated',
    plan: 1,
    stage: planned.name,
    sequence: planned.position,
    seed: given.seed,
    isNewRun: given.seed % 4 !== 3,
    agent,
    agentIndex,
    agents,
    heirOf: planned.cleans && agentIndex === 0 ? agentsOf(given).filter((one) => !agents.includes(one)) : [],
    gone: agentsOf(given).filter((one) => !agents.includes(one)),
    working: planned.agents ?? agents.length,
    ...(planned.turn && { turnOf: planned.turn }),
    targets: plan.targetsFor(agent),
  })
}

function arm({ prepares, loads, cleans }: ReturnType<typeof effectsOf>, player: PureAgent): Armed | Promise<Armed> {
  if (!player.context.agents.includes(player.context.agent)) return () => NOTHING_DONE
  if (prepares !== undefined) return armPrepare(prepares, player)
  if (loads !== undefined) return armLoad(loads, player)
  if (cleans === undefined) return () => NOTHING_DONE
  return armCleanup(cleans, {
    ...player,
    inventory: withSameFolders(player.inventory, sameFoldersOf({ cleans }, player)),
  })
}

/** What the markers show. Only sites whose endpoints lead to one storage have twins. */
function sameFoldersOf(effects: ReturnType<typeof effectsOf>, { inventory, context }: PureAgent): string[][] {
  return [...Map.groupBy(foldersOfTwins(inventory, effects, context), belowTarget).values()]
}
