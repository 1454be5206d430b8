/**
 * OpenTelemetry traces of this node's plans, if the environment names an OTLP endpoint. All peers of a plan share one trace.
 * Below its root, each has a span for the plan, with a child span for every stage and every wait at a barrier.
 */

import type { Tracing, TracingOptions } from './types.ts'

/**
 * Returns an observer that exports OpenTelemetry traces of this node's plans. If the environment names no OTLP endpoint or turns traces
 * off, the observer does nothing, and the exporter isn't even loaded.
 */
export async function startTracing(options: TracingOptions): Promise<Tracing> {
  if (!isWanted(options.env)) return { close: async () => {} }
  const { openTraces } = await import('./otlp.ts')
  return openTraces(options)
}

function isWanted(env: NodeJS.ProcessEnv): boolean {
  const isOff = env.OTEL_SDK_DISABLED?.toLowerCase() === 'true' || env.OTEL_TRACES_EXPORTER === 'none'
  return !isOff && [env.OTEL_EXPORTER_OTLP_ENDPOINT, env.OTEL_EXPORTER_OTLP_TRACES_ENDPOINT].some(Boolean)
}
