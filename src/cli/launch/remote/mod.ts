/**
 * Runs peers on other hosts, through SSH, Slurm or Kubernetes. Checks the hosts, installs the program, and starts, watches
 * and stops the peers.
 */

export { checkHosts, type ReadyHost } from './check-hosts.ts'
export { type Host, multiaddrOf } from './host.ts'
export { planHosts, readHostList } from './host-list.ts'
export { attachCommand, type Launcher, say } from './launcher.ts'
export { installProgram } from './program.ts'
export {
  fetchFiles,
  findPeers,
  leaveRun,
  type PeerFolder,
  peerFolder,
  RemotePeer,
  removeRun,
  stateOf,
} from './remote-peer.ts'
export { forgetRun, inCache, loadRun, type RunState, saveRun, writePrivate } from './run-state.ts'
