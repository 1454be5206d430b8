/** After a plan, no marker can be written. What the agents have said about their hosts may still show that they had one storage. Pure. */

/** `server:/export`, `//server/share`, or the URL of an object storage. */
const ON_SERVER = /:\/|^\/\//
const ON_OWN_HOST = /(^|\/\/)(localhost|127\.[\d.]+|\[::1\])([:/]|$)/

export interface DescribedAgent {
  readonly host: string | undefined
  readonly folders: readonly string[]
  readonly devices: readonly string[]
}

/**
 * Tells whether all other agents that use the same folders as `agent` see its storage; false if there are none. They must have described
 * its devices, and be on its host unless those devices are remote servers. `isIsolated`: each agent has objects of its own, so all `others`
 * must have its folders and its host.
 */
export function haveStorageOf(agent: DescribedAgent, others: readonly DescribedAgent[], isIsolated: boolean): boolean {
  // An agent that is lost in its first stage has described no storage. It has that of the others if they agree.
  const alike = others.filter(({ folders }) => folders.join() === agent.folders.join())
  const devices = agent.devices.length > 0 ? agent.devices : alike.flatMap((other) => other.devices)
  const areOnServers = devices.length > 0 && devices.every((one) => ON_SERVER.test(one) && !ON_OWN_HOST.test(one))
  const isFromAnyHost = areOnServers && !isIsolated

  const reaches = (other: DescribedAgent): boolean =>
    devices.every((one) => other.devices.includes(one)) && (isFromAnyHost || other.host === agent.host)
  // Any of them may have got a part of the agent's objects to delete.
  return alike.length > 0 && alike.every(reaches) && (!isIsolated || alike.length === others.length)
}
