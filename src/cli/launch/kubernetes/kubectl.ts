/** Runs the user's kubectl in one context and namespace. */

import { PacelineError } from '../../../shared/errors.ts'
import { shellWord } from '../../../shared/width.ts'
import { whyFailed } from '../remote/host.ts'
import { runClient } from '../remote/launcher.ts'
import { LOG_IN, LOGGED_OUT } from './pod-host.ts'
import { adviceOn } from './pod-start.ts'

export class Kubectl {
  /** Null: the current one. */
  context: string | null
  namespace: string | null

  constructor(context: string | null, namespace: string | null) {
    this.context = context
    this.namespace = namespace
  }

  get flags(): string[] {
    return [
      ...(this.context === null ? [] : [`--context=${this.context}`]),
      ...(this.namespace === null ? [] : [`--namespace=${this.namespace}`]),
    ]
  }

  /** Returns the output. Throws a PacelineError `KUBERNETES_FAILED` with `purpose` and the message of kubectl. */
  async run(purpose: string, args: readonly string[], input?: string): Promise<string> {
    const output = await runClient('kubectl', [...this.flags, ...args], input)
    if (output.code === 0) return output.stdout.toString('utf8')
    const advice = args[0] === 'create' ? adviceOn(output.stderr) : []
    const login = LOGGED_OUT.test(output.stderr) ? [LOG_IN] : []
    throw new PacelineError(
      'KUBERNETES_FAILED',
      [`Cannot ${purpose}: ${whyFailed(output)}`, ...advice, ...login].join('. '),
    )
  }

  create(what: string, manifest: object): Promise<string> {
    return this.run(`create ${what}`, ['create', '-f', '-'], JSON.stringify(manifest))
  }

  /** Remembers the current context and namespace, because the user may switch during the run. Inside a cluster there is no context. */
  async keepContext(): Promise<void> {
    const format = 'jsonpath={.current-context}{"\\n"}{.contexts[0].context.namespace}'
    const { stdout } = await runClient('kubectl', [...this.flags, 'config', 'view', '--minify', '-o', format])
    const [context, namespace] = stdout.toString('utf8').split('\n')
    this.context ??= context || null
    this.namespace ??= namespace || null
  }

  /** A command for the user to copy. */
  commandLine(args: readonly string[]): string {
    return ['kubectl', ...this.flags, ...args].map(shellWord).join(' ')
  }
}
