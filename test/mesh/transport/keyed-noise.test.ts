/** The handshake itself needs the key. The name under which it is offered is public, and protects nothing. */

import { noise } from '@chainsafe/libp2p-noise'
import { defaultCrypto } from '@chainsafe/libp2p-noise/crypto'
import type { ConnectionEncrypter } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { createLibp2p } from 'libp2p'
import { expect, it } from 'vitest'
import { type Components, keyedNoise, protocolOf } from '../../../src/mesh/transport/keyed-noise.ts'
import { generateSecret } from '../../../src/mesh/transport/secret.ts'

type Create = (components: Components) => ConnectionEncrypter

const secret = Buffer.from(generateSecret())

const withKey = (key: Uint8Array): Create => keyedNoise(key, defaultCrypto)

function underOurName(create: Create): Create {
  return (components) => Object.assign(create(components), { protocol: protocolOf(secret) })
}

/** Keeps only the part of the key that is in the hash of the handshake. */
function withPlainKeys(components: Components): ConnectionEncrypter {
  return Object.assign(withKey(secret)(components), { crypto: Reflect.get(noise()(components), 'crypto') })
}

async function connects(dialer: Create, listener: Create): Promise<boolean> {
  const open = (encrypter: Create) =>
    createLibp2p({
      addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
      transports: [tcp()],
      connectionEncrypters: [encrypter],
      streamMuxers: [yamux()],
    })
  const [a, b] = await Promise.all([open(dialer), open(listener)])
  const [dial] = await Promise.allSettled([a.dial(b.getMultiaddrs())])
  await Promise.all([a.stop(), b.stop()])
  return dial.status === 'fulfilled'
}

it('connects peers with the same key', async () => {
  expect(await connects(withKey(secret), withKey(secret))).toBe(true)
})

it.each([
  ['has another key', underOurName(withKey(Buffer.from(generateSecret())))],
  ['has no key', underOurName(noise())],
  ["doesn't derive the connection's keys from ours", withPlainKeys],
])('fails in both directions with a peer that %s', async (_, other) => {
  expect(await connects(other, withKey(secret))).toBe(false)
  expect(await connects(withKey(secret), other)).toBe(false)
})
