/** The version of Paceline and of its runtime. */

export { describeVersion, ownVersion } from '../../mesh/version.ts'
