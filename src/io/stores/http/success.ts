/** A status of 200 is not a success: a proxy may have sent it. This table says what the answer to each request must contain. Pure. */

import { IoError } from '../../../shared/io-errors.ts'
import { childOfRoot } from './xml.ts'

/** What the patterns look at. They search the head as it arrived, so that no header has to be parsed. */
export interface Success {
  readonly status: number
  readonly head: string
  readonly text: string
  /** Size of the body. */
  readonly bytes: number
}

interface Rule {
  /** What the answer must contain, in words for the error message. */
  readonly needs: string
  readonly isMet: (answer: Success) => boolean
}

const inHead = (needs: string, pattern: RegExp): Rule => ({ needs, isMet: ({ head }) => pattern.test(head) })
const inText = (needs: string, pattern: RegExp): Rule => ({ needs, isMet: ({ text }) => pattern.test(text) })

const ETAG = inHead('ETag', /\netag:/i)
const OF_OBJECT = /\n(?:etag|last-modified|x-goog-generation):/i
const NO_BYTES = /\ncontent-length:[ \t]*0+\b/i
const PAGE_TYPE = /\ncontent-type:[ \t]*text\/html/i
const PAGE = /<html|<!doctype html/i
/** Gateways to file systems have no ETag for some objects, so only a web page needs one to count as an object. */
const OBJECT: Rule = {
  needs: 'object',
  isMet: (answer) =>
    (answer.status === 200 || answer.status === 206) && (ETAG.isMet(answer) || !PAGE_TYPE.test(answer.head)),
}
/** The makers promise only a status. The content type says nothing: Google calls its empty answers HTML. */
const NO_PAGE: Rule = { needs: 'confirmation', isMet: ({ text }) => text === '' || !PAGE.test(text) }

/** An error may repeat the value that was asked for: InvalidPart has an UploadId and an ETag. */
const ERROR = /<(?:\w+:)?(?:Error\w*|Code)[\s/>]/

/**
 * Returns a rule that needs XML with this element and no error, under any root: rclone begins an upload with InitiateMultipartUpload, where
 * AWS has InitiateMultipartUploadResult. `usualRoot` is enough without the element, if no later request needs its value.
 */
function withValue(needs: string, element: string, usualRoot?: string): Rule {
  const isMet = ({ text }: Success): boolean => {
    if (ERROR.test(text) || PAGE.test(text)) return false
    if (usualRoot !== undefined && text.includes(`<${usualRoot}`)) return true

    return childOfRoot(text, element) !== null
  }
  return { needs, isMet }
}

const SUCCESSES = {
  /** Only its headers tell an empty object from the empty answer of a proxy. */
  get: { ...OBJECT, isMet: (answer) => OBJECT.isMet(answer) && (answer.bytes > 0 || OF_OBJECT.test(answer.head)) },
  /** Some servers tell no size at all. */
  head: {
    ...OBJECT,
    isMet: (answer) => OBJECT.isMet(answer) && (OF_OBJECT.test(answer.head) || !NO_BYTES.test(answer.head)),
  },
  /** Also a part at S3, and the list of blocks at Azure. */
  put: ETAG,
  delete: NO_PAGE,
  /** Tags, new buckets and their settings. */
  set: NO_PAGE,
  /** Of deletes, at Azure and in Google's JSON API. */
  batch: inText('answers to the deletes', /^HTTP\/1\.1 \d{3}/m),

  // S3, and Google's XML API. Listings and bulk deletes may be empty, so only their root tells them from any other XML.
  list: inText('listing', /<ListBucketResult/),
  /** Google has a format of its own, and a server without versions may list the objects. */
  listVersions: inText('listing', /<List/),
  /** A server without uploads in parts ignores the query, and sends some other XML. */
  listUploads: { needs: 'listing', isMet: ({ text }) => /^\s*</.test(text) && !PAGE.test(text) },
  versioning: withValue('VersioningConfiguration', 'Status', 'VersioningConfiguration'),
  copy: withValue('CopyObjectResult', 'ETag', 'CopyObjectResult'),
  deleteMany: inText('DeleteResult', /<DeleteResult/),
  beginUpload: withValue('upload ID', 'UploadId'),
  completeUpload: withValue('CompleteMultipartUploadResult', 'ETag', 'CompleteMultipartUploadResult'),

  azureList: inText('listing', /<EnumerationResults/),
  azureBlock: { needs: 'status 201', isMet: ({ status }) => status === 201 },
  azureCopy: inHead('x-ms-copy-status', /\nx-ms-copy-status:/i),

  /** An empty listing has none of the fields that were asked for. */
  googleList: inText('listing', /^\s*\{\s*\}|"(?:kind|items|nextPageToken)"\s*:/),
  /** For a stat, a put, and the last chunk of an upload. */
  googleObject: inText('description of the object', /"(?:name|size)"\s*:/),
  googleUpload: inHead('upload ID', /\nlocation:/i),
  googleCopy: inText('state of the copy', /"done"\s*:/),
} as const satisfies Readonly<Record<string, Rule>>

export type RequestKind = keyof typeof SUCCESSES

/**
 * Checks that an answer with a status below 300 contains what this kind of request must get. Returns an error if it doesn't, as with the
 * web page of a proxy; null if it is a real success.
 */
export function falseSuccess(kind: RequestKind, answer: Success): IoError | null {
  const { needs, isMet }: Rule = SUCCESSES[kind]
  if (isMet(answer)) return null

  if (ERROR.test(answer.text)) {
    const code = /<Code>(\w{1,100})</.exec(answer.text)?.[1] ?? 'without a code'
    const message = `the answer (${answer.status}) contains an error (${code}): look at the server's log`
    return new IoError('STORE_REFUSED', message, { errorClass: 'other' })
  }

  const page = PAGE.test(answer.text) || (kind === 'get' && PAGE_TYPE.test(answer.head)) ? 'is a web page, and ' : ''
  const message = `the answer (${answer.status}) ${page}has no ${needs}: check whether a proxy answers in place of the storage`
  return new IoError('STORE_REFUSED', message, { errorClass: 'other' })
}
