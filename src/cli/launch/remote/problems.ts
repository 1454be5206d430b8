/** Hosts with the same problem share one message. */

import { renderColumns } from '../../../shared/format.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { say } from '../../terminal/say.ts'
import type { Problem } from './host.ts'
import { agentNameOf, destinationOf, nameHosts } from './host-list.ts'

/** A longer list of hosts gets a line of its own in a table. */
const CELL_CHARS_MAX = 40

const IP_ADDRESS =
  /\b\d{1,3}(\.\d{1,3}){3}\b|\b[\da-f]{1,4}(:[\da-f]{0,4}){2,6}:[\da-f]{1,4}\b|\b[\da-f]{1,4}::[\da-f]{1,4}\b/g

export interface SharedProblem {
  readonly targets: readonly string[]
  /** If the messages differ in the names or addresses of their hosts, it has HOST or ADDRESS in their place. */
  readonly text: string
  /** The same for this problem on any hosts. */
  readonly kind: string
}

/** Groups the hosts whose messages differ only in names and addresses, and returns one message for each group. */
export function sharedProblems(rows: readonly Problem[]): SharedProblem[] {
  const forms = rows.map(([target, whole]) => {
    const unnamed = withoutName(whole, target)
    return { target, whole, unnamed, general: unnamed.replaceAll(IP_ADDRESS, 'ADDRESS') }
  })
  return [...Map.groupBy(forms, ({ general }) => general)].map(([general, same]) => {
    const [first] = same
    const form = (['whole', 'unnamed'] as const).find((name) => same.every((one) => one[name] === first?.[name]))
    const text = (form && first?.[form]) ?? general
    return { targets: [...new Set(same.map(({ target }) => target))], text, kind: general }
  })
}

function withoutName(text: string, target: string): string {
  const names = [target, destinationOf(target).host, agentNameOf(target)]
  const patterns = names.map((name) => RegExp.escape(name))
  return text.replaceAll(new RegExp(`(?<![\\w.-])(${patterns.join('|')})(?![\\w-])`, 'g'), 'HOST')
}

/**
 * Returns the lines of a table of hosts and their problems, in which hosts with the same problem share a row. `title`: the heading of the
 * first column.
 */
export function tableOf(rows: readonly Problem[], title = 'host'): string[] {
  const shared = sharedProblems(rows).map(({ targets, text }) => ({ hosts: nameHosts(targets), text }))
  const cells = shared.map(({ hosts, text }) => [hosts.length > CELL_CHARS_MAX ? '' : hosts, text])
  const [head = '', ...lines] = renderColumns([[title, 'problem'], ...cells])
  return [head, ...shared.flatMap(({ hosts }, at) => [...(cells[at]?.[0] === '' ? [hosts] : []), lines[at] ?? ''])]
}

/** Collects the errors of a step that all hosts take. Their messages name their hosts. */
export class HostWarnings {
  readonly #rows: Problem[] = []

  add(target: string, error: unknown): void {
    this.#rows.push([target, describeFailure(error).message])
  }

  tell(): void {
    for (const { targets, text } of sharedProblems(this.#rows.splice(0))) {
      const common = text.replace(/^HOST: /, '').replace(/^HOST /, 'the host ')
      say(`warning: ${targets.length === 1 ? text : `${nameHosts(targets)}: ${common}`}`)
    }
  }
}
