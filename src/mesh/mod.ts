/**
 * The mesh: peers of one run that find each other, talk privately, and drive the barrier core.
 *
 * @example
 * ```ts
 * const mesh = await createMesh({ runId: 'r1', name: 'a', listen: [], join: [], secret: null,
 *   mdns: false, rendezvousDir: '/tmp/r', role: 'agent', version: '0.1.0' })
 * mesh.onEvent((event) => console.log(event.type))
 * await mesh.leave()
 * ```
 */

export { runtimeName } from '../shared/system/version.ts'
export { MeshError } from './errors.ts'
export { GroupError, type GroupErrorCode } from './group/errors.ts'
export { joinClosedGroup } from './group/group.ts'
export type { Group } from './group/types.ts'
export { createMesh } from './mesh.ts'
export { generateSecret, normalizeSecret } from './transport/secret.ts'
export type * from './types.ts'
