/** The servers of the benchmark, on loopback: nginx, which costs little and stores nothing, and MinIO. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

export const KEYS = { AWS_ACCESS_KEY_ID: 'nobody', AWS_SECRET_ACCESS_KEY: 'nothing-secret', AWS_REGION: 'us-east-1' }
export const BUCKET = 'bench'

export interface Server {
  readonly name: 'nginx' | 'MinIO'
  readonly url: string
  /** Its address with TLS, and the file with its certificate. */
  readonly tls: { readonly url: string; readonly certificate: string } | null
  stop(): Promise<unknown>
}

/** Every object in the folder `/bench/BYTES/` exists and has that size, for each of `sizes`. Signatures aren't checked. */
export async function startNginx(folder: string, sizes: readonly number[]): Promise<Server> {
  // If root starts nginx, its worker runs as nobody.
  chmodSync(folder, 0o755)
  for (const bytes of sizes) {
    writeFileSync(path.join(folder, String(bytes)), '')
    truncateSync(path.join(folder, String(bytes)), bytes)
  }
  const request = 'req -x509 -newkey rsa:2048 -nodes -days 1 -keyout key.pem -out certificate.pem -subj /CN=127.0.0.1'
  execFileSync('openssl', [...request.split(' '), '-addext', 'subjectAltName=IP:127.0.0.1'], {
    cwd: folder,
    stdio: 'pipe',
  })
  const [port = 0, tlsPort = 0] = await freePorts(2)
  writeFileSync(path.join(folder, 'nginx.conf'), nginxSettings(folder, port, tlsPort, sizes))
  const child = spawn('nginx', ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { PATH: `${process.env.PATH}:/usr/sbin` },
  })
  const url = `http://127.0.0.1:${port}`
  const tls = { url: `https://127.0.0.1:${tlsPort}`, certificate: path.join(folder, 'certificate.pem') }
  return { name: 'nginx', url, tls, stop: await whenReady(child, `${url}/${BUCKET}/${sizes[0]}/any`) }
}

/** `return` alone would answer a put before its body has arrived. `mirror` reads the body first; the put then fails with 405, which becomes 200. */
function nginxSettings(folder: string, port: number, tlsPort: number, sizes: readonly number[]): string {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`)
  // warp lists the objects that it will read. Paceline lists without the last slash, gets 404, and asks for each object instead.
  const listings = sizes.map((bytes) => {
    const object = `<Contents><Key>${bytes}/listed</Key><Size>${bytes}</Size></Contents>`
    const page = `<ListBucketResult><IsTruncated>false</IsTruncated>${object}</ListBucketResult>`
    return `if ($arg_prefix ~ ^${bytes}(/|%2F)$) { return 200 '${page}'; }`
  })
  return `daemon off;
pid nginx.pid;
events { worker_connections 4096; }
http {
  ${temporary.join(' ')}
  access_log off;
  log_not_found off;
  sendfile on;
  open_file_cache max=16;
  keepalive_requests 1000000000;
  client_max_body_size 0;
  client_body_buffer_size 11m;
  server {
    listen 127.0.0.1:${port};
    listen 127.0.0.1:${tlsPort} ssl;
    ssl_protocols TLSv1.3;
    ssl_certificate certificate.pem;
    ssl_certificate_key key.pem;
    root "${folder}";
    if ($request_method = PUT) { rewrite ^ /put last; }
    location ~ ^/${BUCKET}/(\\d+)/ { rewrite ^/${BUCKET}/(\\d+)/ /$1 break; }
    location = /${BUCKET}/ { ${listings.join(' ')} return 200 ''; }
    location = /put { mirror /nothing; error_page 405 = @stored; }
    location = /nothing { return 204; }
    location @stored { add_header ETag '"stored"'; return 200 ''; }
  }
}
`
}

export async function startMinio(folder: string): Promise<Server> {
  mkdirSync(path.join(folder, 'data', BUCKET), { recursive: true })
  const [port] = await freePorts(1)
  const own = {
    MINIO_ROOT_USER: KEYS.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: KEYS.AWS_SECRET_ACCESS_KEY,
    MINIO_UPDATE: 'off',
    MINIO_BROWSER: 'off',
  }
  const child = spawn('minio', ['server', 'data', '--address', `127.0.0.1:${port}`, '--certs-dir', 'certs'], {
    cwd: folder,
    stdio: 'ignore',
    env: { ...process.env, ...own },
  })
  const url = `http://127.0.0.1:${port}`
  return { name: 'MinIO', url, tls: null, stop: await whenReady(child, `${url}/minio/health/cluster`) }
}

/** Waits until `url` answers, and returns the function that stops the server. */
async function whenReady(child: ChildProcess, url: string): Promise<() => Promise<unknown>> {
  await once(child, 'spawn').catch(() => Promise.reject(new Error(`${child.spawnfile} isn't installed`)))
  const ended = once(child, 'exit')
  while ((await fetch(url, { method: 'HEAD' }).catch(() => null))?.ok !== true) {
    if (child.exitCode !== null) throw new Error(`${child.spawnfile} ended with ${child.exitCode}`)
    await sleep(50)
  }
  return () => {
    child.kill()
    return ended
  }
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => (server.address() as AddressInfo).port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}
