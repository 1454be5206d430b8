/** The proxy that the environment names for a server, as curl reads it, and tunnels through it. Messages only name its variable. */

import net from 'node:net'
import { unescape as decode } from 'node:querystring'
import { IoError, orElse } from '../../../shared/io-errors.ts'
import { AnswerParser } from './answer-parser.ts'
import { type Environment, Variables } from './variables.ts'

export interface ProxySettings {
  /** `--proxy`. Without it, requests are direct, because a proxy would be measured too. */
  readonly isUsed: boolean
  /** They may contain a password. */
  readonly variables: Environment
}

export interface Route {
  /** Null: direct. */
  readonly proxy: URL | null
  /** Is added to the error of a request that got no answer. */
  readonly note: string
}

/** In `cause.code` of the error for a refused tunnel. */
export const NO_TUNNEL = 'NO_TUNNEL'
const PROXY_VARIABLES: readonly string[] = ['https', 'http', 'all', 'no'].flatMap(namesFor)

/** The first one that is set counts. */
function namesFor(word: string): string[] {
  return [`${word}_proxy`, `${word.toUpperCase()}_PROXY`]
}

/** Reads the proxy variables, such as https_proxy and no_proxy, from the environment. `isUsed`: `--proxy` was given. */
export function readProxySettings(isUsed: boolean): ProxySettings {
  const env = new Variables(process.env)
  return { isUsed, variables: Object.fromEntries(PROXY_VARIABLES.map((name) => [name, env.get(name) ?? undefined])) }
}

/** Tells whether any variable names a proxy, for whichever servers. */
export function namesProxy(variables: Environment): boolean {
  return ['https', 'http', 'all'].flatMap(namesFor).some((name) => variables[name])
}

/** The host of a URL, without the brackets of an IPv6 address. */
export function hostOf({ hostname }: Pick<URL, 'hostname'>): string {
  return hostname.replace(/^\[|\]$/g, '')
}

/** The name of the variable whose proxy applies to this URL; null if none does. */
export function proxyVariable(url: string, variables: Environment): string | null {
  const server = new URL(url)
  const exceptions = (variables.no_proxy ?? variables.NO_PROXY ?? '').toLowerCase().split(/[\s,]+/)
  if (exceptions.some((entry) => entry !== '' && covers(entry, server))) return null
  return [server.protocol.slice(0, -1), 'all'].flatMap(namesFor).find((name) => variables[name]) ?? null
}

/** `entry`: `*`, a domain, an address or a network such as 10.0.0.0/8. A domain or an address may have a port. */
function covers(entry: string, { hostname, port, protocol }: URL): boolean {
  const address = hostOf({ hostname })
  const name = entry.replace(new RegExp(`(?<=^[^:]*|]):${port || (protocol === 'https:' ? 443 : 80)}$`), '')
  if (name === '*') return true
  if (net.isIP(address) === 0) return `.${hostname}`.endsWith(name.replace(/^\*?\.?/, '.'))
  const [first = '', bits] = name.replace(/[[\]]/g, '').split('/')
  const family = net.isIPv6(address) ? 'ipv6' : 'ipv4'
  return orElse(() => {
    const network = new net.BlockList()
    network.addSubnet(first, Number(bits || (family === 'ipv6' ? 128 : 32)), family)
    return network.check(address, family)
  }, false)
}

/**
 * Returns the proxy for requests to a URL, with a note about the route for error messages. The proxy is null unless `--proxy` was given
 * (`isUsed`) and a proxy variable applies to the URL. Throws IoError BAD_URI if there is no proxy at all despite `--proxy`, or if
 * the proxy's URL can't be used.
 */
export function routeTo(url: string, { isUsed, variables }: ProxySettings = { isUsed: false, variables: {} }): Route {
  if (isUsed && !namesProxy(variables)) {
    const advice = "Set HTTPS_PROXY or HTTP_PROXY on the agent's host, such as with --env-file, or leave out --proxy"
    throw new IoError('BAD_URI', `--proxy was given, but the environment names no proxy. ${advice}`)
  }

  const variable = proxyVariable(url, variables)
  if (variable === null) return { proxy: null, note: '' }
  if (!isUsed) return { proxy: null, note: ` (sent directly; --proxy sends it through the proxy in ${variable})` }
  const proxy = URL.parse(String(variables[variable]).replace(/^(?!\w+:\/\/)/, 'http://'))
  if (proxy?.protocol === 'http:' && proxy.pathname + proxy.search + proxy.hash === '/')
    return { proxy, note: ` (sent through the proxy in ${variable})` }
  const form = 'http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded'
  throw new IoError('BAD_URI', `Cannot use the proxy in ${variable}: write it as ${form}`)
}

/**
 * Opens a CONNECT tunnel through a proxy to `target`, which is HOST:PORT, and calls `onOpen` when it is ready. The socket gets an error if
 * the proxy refuses.
 */
export function openTunnel(
  proxy: URL,
  target: string,
  way: Pick<net.TcpNetConnectOpts, 'lookup' | 'localAddress'>,
  onOpen: () => void,
): net.Socket {
  const socket = net.connect({ host: hostOf(proxy), port: Number(proxy.port || 80), ...way })
  const user = Buffer.from(`${decode(proxy.username)}:${decode(proxy.password)}`).toString('base64')
  const login = proxy.username === '' ? '' : `proxy-authorization: Basic ${user}\r\n`
  socket.write(`CONNECT ${target} HTTP/1.1\r\nhost: ${target}\r\n${login}\r\n`)
  const parser = new AnswerParser()
  parser.expect(true)
  const onHead = (status: number): void => {
    if (status >= 300) throw refusal(status, target)
    socket.off('data', read)
    onOpen()
  }
  const read = (data: Buffer): void => {
    try {
      parser.push(data, data.length, { onHead, onBody() {} })
    } catch (error) {
      socket.destroy(error as Error)
    }
  }
  return socket.on('data', read)
}

function refusal(status: number, target: string): IoError {
  const advice = status === 407 ? 'check its user and password' : 'it must reach that server, and allow CONNECT to it'
  return new IoError('CONNECTION_LOST', `the proxy refused a tunnel to ${target} (${status}): ${advice}`, {
    cause: { code: NO_TUNNEL },
    errorClass: status === 403 || status === 407 ? 'denied' : 'unreachable',
  })
}
