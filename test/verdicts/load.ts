/** Loads the product with stand-ins for all that it would ask of the host. Afterwards this process can only play histories. */

import module from 'node:module'
import { devNull } from 'node:os'
import { replaceClocks } from './time.ts'

const standIn = (name: string): string => new URL(`stand-ins/${name}.ts`, import.meta.url).href
const REPLACED = /\/src\/(?:io\/(?:system|lanes|engine\/commands)|plan)\/(cpu|native|alarm|run-command|parse)\.ts$/
const USES_THREADS = /\/src\/io\/system\/thread-line\.ts/

export async function loadWorld(): Promise<typeof import('./world.ts')> {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
  Object.assign(process.env, {
    AWS_ACCESS_KEY_ID: 'simulated',
    AWS_SECRET_ACCESS_KEY: 'simulated',
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
    // A retry would hide an error that the storage has noted as seen.
    AWS_MAX_ATTEMPTS: '1',
  })
  const hooks = module.registerHooks({
    resolve(specifier, context, next) {
      const parent = context.parentURL ?? ''
      if (specifier === 'node:worker_threads' && USES_THREADS.test(parent))
        return next(standIn('worker-threads'), context)
      const found = next(specifier, context)
      const name = REPLACED.exec(found.url)?.[1]
      return name === undefined || parent === standIn(name) ? found : next(standIn(name), context)
    },
  })
  const world = await import('./world.ts')
  await (await import('./stand-ins/worker-threads.ts')).loadThreads()
  // The product loads these when it needs them. Virtual time would run on while their files are read.
  await import('../../src/io/stores/s3/mod.ts')
  await import('../../src/io/stores/http/client.ts')
  await import('../../src/io/stores/http/probe.ts')
  await import('../../src/io/kinds/consistency/access/objects.ts')
  hooks.deregister()
  replaceClocks()
  return world
}
