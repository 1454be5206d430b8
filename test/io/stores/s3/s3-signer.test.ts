import aws4 from 'aws4'
import { describe, expect, it } from 'vitest'
import { encodeKey, encodePart } from '../../../../src/io/stores/http/keys.ts'
import { serversOf } from '../../../../src/io/stores/remote.ts'
import { endpointFor, parsePlace } from '../../../../src/io/stores/s3/place.ts'
import { Signer } from '../../../../src/io/stores/s3/signer.ts'
import { hideClouds } from '../store-servers.ts'

const credentials = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY' }

/** The signature of the reference for the same request and time. */
function reference(
  method: string,
  path: string,
  query: string,
  sessionToken: string | null,
  at: number,
  more: Readonly<Record<string, string>> = {},
): string {
  const signed = aws4.sign(
    {
      service: 's3',
      region: 'eu-west-3',
      method,
      host: 'storage.test:9000',
      path: query === '' ? path : `${path}?${query}`,
      headers: {
        'X-Amz-Content-Sha256': 'UNSIGNED-PAYLOAD',
        ...more,
        'X-Amz-Date': new Date(at).toISOString().replace(/[-:]|\.\d{3}/g, ''),
      },
    },
    { ...credentials, ...(sessionToken === null ? {} : { sessionToken }) },
  )
  return String(signed.headers?.Authorization)
}

function headerOf(headers: readonly string[], name: string): string | undefined {
  const at = headers.indexOf(name)
  return at % 2 === 0 ? headers[at + 1] : undefined
}

describe('the signer', () => {
  const keys = ['plain/key-1_2.~dat', 'a b/ö&=+%?#/(1)!*\'".x', '日本/語']
  const queries = ['', 'uploads=', `partNumber=2&uploadId=${encodePart('a/b+c==')}`]

  for (const sessionToken of [null, 'a-token/with+signs==']) {
    it(`signs as the reference does, ${sessionToken === null ? 'without' : 'with'} a session token`, () => {
      const signer = new Signer({ ...credentials, sessionToken }, 'eu-west-3', 'storage.test:9000')
      // The date changes during the test, and with it the key.
      let at = Date.UTC(2026, 11, 31, 23, 59, 58, 500)
      for (const method of ['GET', 'PUT', 'HEAD', 'DELETE', 'POST']) {
        for (const key of keys) {
          for (const query of queries) {
            at += 300
            const path = `/bucket/${encodeKey(key)}`
            const headers = signer.sign(method, path, query, null, at)
            const theirs = reference(method, path, query, sessionToken, at)
            expect(headerOf(headers, 'authorization'), `${method} ${path} ${query}`).toBe(theirs)
            expect(headerOf(headers, 'x-amz-security-token') ?? null).toBe(sessionToken)
            const checksum = ['x-amz-checksum-crc32', 'sOO8/Q=='] as const
            const withMore = signer.sign(method, path, query, checksum, at)
            const theirsWithMore = reference(method, path, query, sessionToken, at, Object.fromEntries([checksum]))
            expect(headerOf(withMore, 'authorization')).toBe(theirsWithMore)
            expect(headerOf(withMore, checksum[0])).toBe(checksum[1])
          }
        }
      }
    })
  }
})

describe('s3 URIs', () => {
  it('name a bucket, and optionally a host', () => {
    expect(parsePlace('s3://bucket/a/b')).toEqual({ host: null, bucket: 'bucket', prefix: 'a/b/' })
    expect(parsePlace('s3://my.bucket')).toEqual({ host: null, bucket: 'my.bucket', prefix: '' })
    expect(parsePlace('s3://10.9.0.21/bench/')).toEqual({ host: '10.9.0.21', bucket: 'bench', prefix: '' })
    expect(parsePlace('s3://fast-tier:9000/bench/x/')).toEqual({
      host: 'fast-tier:9000',
      bucket: 'bench',
      prefix: 'x/',
    })
    expect(parsePlace('s3://[::1]:9000/bench/')).toEqual({ host: '[::1]:9000', bucket: 'bench', prefix: '' })
  })

  it('without a usable bucket are refused', () => {
    for (const uri of ['s3://host:9000/', 's3://bad bucket/', 's3://a?x/', 's3:///x/']) {
      expect(() => parsePlace(uri), uri).toThrow('Cannot use')
    }
  })

  it.each([
    ['127.0.0.1:80', null, 'http://127.0.0.1'],
    ['host:9000', null, 'http://host:9000'],
    ['host:443', null, 'https://host'],
    ['host:9000', 'https://other', 'https://host:9000'],
  ])('with the server %s and the endpoint %s lead to %s', async (server, endpoint, url) => {
    hideClouds()
    expect(await serversOf(`s3://${server}/bucket/`, endpoint)).toMatchObject([{ url }])
  })

  it('with an impossible port are refused', () => {
    expect(endpointFor('host:9000', 'http://127.0.0.1:1')).toBe('http://host:9000')
    expect(() => endpointFor('host:99999', 'http://127.0.0.1:1')).toThrow('"host:99999" is not a host and port')
  })
})
