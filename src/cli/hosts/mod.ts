/**
 * Runs peers on other hosts, through SSH, Slurm or Kubernetes. Checks the hosts, installs the program, and starts, watches
 * and stops the peers.
 */

export { checkHosts, type ReadyHost } from './check.ts'
export { type Host, multiaddrOf } from './host.ts'
export { planHosts, readHostList } from './host-list.ts'
export { KubernetesLauncher } from './kubernetes.ts'
export { type Launcher, say } from './launcher.ts'
export type { Volume } from './pods.ts'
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
export { endIfOrphaned, forbidRequeue, SlurmLauncher } from './slurm.ts'
export { sshLauncher, USUAL_SSH } from './ssh.ts'
