/**
 * The read-only web pages of a node or a command: / shows the run live, using /events; /metrics is for Prometheus, /status for scripts,
 * /healthz for health checks.
 *
 * ```ts
 * const server = await startHttp({ host: '127.0.0.1', port: 0, tokenFile: null })
 * const pages = openNodePages(server, { mesh, runId, version, agents: 'own', status: () => status, onDefect: console.error })
 * pages.progress(own)
 * await server.close()
 * ```
 */

export { families } from './families.ts'
export { CommandPages, type CounterStore } from './of-command.ts'
export { openNodePages } from './of-node.ts'
export { type HttpServer, startHttp } from './server.ts'
