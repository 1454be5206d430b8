/** Many deletes in one request of the type multipart/mixed, as Azure and Google take them. */

import { randomUUID } from 'node:crypto'
import { IoError } from '../../../shared/io-errors.ts'
import type { Endpoint } from './endpoint.ts'
import { answerError } from './faults.ts'
import type { HttpRequest } from './operation.ts'
import { Busy } from './persistence.ts'

/**
 * Sends many deletes in one multipart/mixed request, and returns the errors of the objects that couldn't be deleted, by name. `deletes`:
 * each object's name with its request. A missing object counts as deleted.
 */
export async function deleteInBatch(
  endpoint: Endpoint,
  batch: Pick<HttpRequest, 'path' | 'query' | 'call'>,
  deletes: readonly (readonly [name: string, request: HttpRequest])[],
): Promise<Map<string, IoError>> {
  const boundary = `batch_${randomUUID()}`
  const parts = deletes.map(([, request], id) => {
    const headers = endpoint.authorizer
      .headersFor({ ...request, isInBatch: true }, [])
      .map((text, at) => text + (at % 2 === 0 ? ': ' : '\r\n'))
    const head = `Content-Type: application/http\r\nContent-Transfer-Encoding: binary\r\nContent-ID: ${id}`
    return `--${boundary}\r\n${head}\r\n\r\nDELETE ${endpoint.targetOf(request)} HTTP/1.1\r\n${headers.join('')}\r\n\r\n`
  })
  const body = Buffer.from(`${parts.join('')}--${boundary}--\r\n`)
  const headers = [['content-type', `multipart/mixed; boundary=${boundary}`]] as const
  const { text } = await endpoint.request({ ...batch, kind: 'batch', method: 'POST', headers, body })
  // Answers may come in any order.
  const answers = new Map(text.split(/^--.*$/m).map((part) => [/^content-id:\D*(\d+)/im.exec(part)?.[1], part]))
  const failures = new Map<string, IoError>()
  for (const [id, [name, request]] of deletes.entries()) {
    const [, digits, rest = ''] = /^HTTP\/1\.1 (\d{3})(.*)/ms.exec(answers.get(String(id)) ?? '') ?? []
    if (digits === undefined) throw new IoError('STORE_REFUSED', 'the answer to a batch is incomplete')
    const status = Number(digits)
    if (status < 300 || status === 404) continue

    const answer = { status, headers: {}, text: rest.slice(rest.indexOf('\r\n\r\n')).trim() }
    const refusal = answerError(answer, (words) => endpoint.redact(words))
    const isBusy = refusal instanceof Busy
    const waits = isBusy && endpoint.persistence !== undefined
    if (!waits && (isBusy || status >= 500)) {
      endpoint.onRepeat(isBusy)
      await endpoint.request(request).catch((error: IoError) => failures.set(name, error))
    } else failures.set(name, refusal)
  }
  return failures
}
