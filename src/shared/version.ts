/** The version of Paceline and of its runtime. */

export { describeVersion, ownVersion, runtimeName } from '../mesh/version.ts'
