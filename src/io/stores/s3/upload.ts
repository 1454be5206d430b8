/** Multipart uploads. */

import { codeOf, IoError } from '../../../shared/io-errors.ts'
import type { Header } from '../http/checksum.ts'
import type { Endpoint } from '../http/endpoint.ts'
import { isMissingObject } from '../http/faults.ts'
import { encodePart } from '../http/keys.ts'
import { type HttpResponse, sizeIn } from '../http/operation.ts'
import { payloadHashOf, sendParts, type Upload } from '../http/parts.ts'
import { parseUploadId } from '../http/xml.ts'

interface SentPart {
  readonly tag: string
  /** Null unless the server has confirmed it. */
  readonly crc: string | null
}

/**
 * Writes an object with an S3 multipart upload: begins it, sends the parts and completes it. After an error, it aborts the upload and
 * throws. `creating`: headers of the first request. `headers`: of the others.
 */
export async function upload(
  endpoint: Endpoint,
  path: string,
  parts: Upload,
  creating: readonly Header[],
  headers: readonly Header[],
): Promise<void> {
  const { deadline, call, complete = (request) => endpoint.request(request) } = parts
  const extra = parts.checksum === 'crc32' ? (['x-amz-checksum-algorithm', 'CRC32'] as const) : null
  const begun = await endpoint.request({
    kind: 'beginUpload',
    method: 'POST',
    path,
    query: 'uploads=',
    extra,
    headers: creating,
    creates: true,
    deadline,
    call,
    onLostAnswer: () => countOpen(endpoint, 1),
  })
  countOpen(endpoint, 1)

  const id = encodePart(parseUploadId(begun.text))
  const common = { path, headers, deadline, call }
  try {
    const sent = await sendParts(parts, async ({ index, body, checksum }) => {
      const query = `partNumber=${index + 1}&uploadId=${id}`
      const payloadHash = parts.signsPayload
        ? await payloadHashOf(parts.content, index * parts.partBytes, body.length, endpoint, call)
        : undefined
      const answer = await endpoint.request({
        ...common,
        kind: 'put',
        method: 'PUT',
        query,
        body,
        extra: checksum,
        payloadHash,
      })
      return { tag: tagOf(answer.headers.etag), crc: confirmedCrc(checksum, answer) }
    })
    const body = Buffer.from(listOf(sent))
    await complete({ ...common, kind: 'completeUpload', method: 'POST', query: `uploadId=${id}`, body }).catch(
      async (error) => {
        // If an answer was lost, the upload may be complete, and the repeated request doesn't find it any more.
        if (parts.needsAnswer || !['NOT_FOUND', 'CONNECTION_LOST', 'TRUNCATED'].includes(codeOf(error))) throw error
        const found = await endpoint.request({ ...common, kind: 'head', method: 'HEAD', query: '' }).catch(() => null)
        if (found === null || !isComplete(found, sent.length, parts.size)) throw error
      },
    )
    countOpen(endpoint, -1)
  } catch (error) {
    // The parts take up space until the upload is aborted. If that fails too, a cleanup stage tries again.
    await endpoint
      .request({
        kind: 'delete',
        method: 'DELETE',
        path,
        query: `uploadId=${id}`,
        isLast: true,
        tolerates: isMissingObject,
      })
      .then(() => countOpen(endpoint, -1))
      .catch(() => {})
    throw error
  }
}

function countOpen({ rules: { openUploads } }: Endpoint, change: 1 | -1): void {
  if (openUploads !== undefined) Atomics.add(openUploads, 0, change)
}

/** Whether the object has all its parts: their number is the end of its ETag. */
function isComplete(answer: HttpResponse, parts: number, size: number): boolean {
  return [size, -1].includes(sizeIn(answer)) && String(answer.headers.etag).replaceAll('"', '').endsWith(`-${parts}`)
}

function tagOf(header: string | string[] | undefined): string {
  if (typeof header === 'string' && /^"?[0-9A-Za-z+/=_-]{1,200}"?$/.test(header)) return header
  throw new IoError('STORE_REFUSED', 'the answer has no ETag')
}

/**
 * A server that knows CRC32 repeats it in its answer, and then needs it in the list of parts. One that doesn't, such as Swift 2.30,
 * ignores the header, and refuses a list with checksums as MalformedXML.
 */
function confirmedCrc(sent: Header | null, answer: HttpResponse): string | null {
  if (sent?.[0] !== 'x-amz-checksum-crc32') return null

  const [name, crc] = sent
  const confirmed = answer.headers[name]
  if (confirmed === undefined || confirmed === '') return null
  if (confirmed === crc) return crc

  const advice = 'check whether the server or a proxy changes the data, or set "checksum: md5" in the plan'
  throw new IoError('STORE_REFUSED', `the server's checksum of a part differs from the one that was sent: ${advice}`)
}

function listOf(sent: readonly SentPart[]): string {
  const parts = sent.map(({ tag, crc }, i) => {
    const checksum = crc === null ? '' : `<ChecksumCRC32>${crc}</ChecksumCRC32>`
    return `<Part>${checksum}<ETag>${tag}</ETag><PartNumber>${i + 1}</PartNumber></Part>`
  })
  return `<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">${parts.join('')}</CompleteMultipartUpload>`
}
