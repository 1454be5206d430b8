/** What commands do for one kind of stage, beside running it. */

export { type AuditHosts, answerAudit, type OwnHost } from './integrity/on-hosts.ts'
export { hostNamesOf, joinRuns, type PastRun } from './integrity/past-run.ts'
export { verifyRun } from './integrity/verify.ts'
