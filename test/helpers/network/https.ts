import { hash, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { request } from 'node:https'
import { isIP } from 'node:net'
import { join } from 'node:path'
import { certifyServer, createAuthority } from '../../../node/extras/state/tokens/x509.ts'
import { freePort } from '../ports.ts'

const DAY_MS = 86_400_000

/** Writes `cert.pem`, `key.pem` and `ca.pem` into a directory. The certificate's life began a day ago. */
export async function writeCertificate(directory: string, hosts: string[], lifeMs = 90 * DAY_MS) {
  const now = Date.now()
  const authority = await createAuthority('Test authority', { now, expires: now + 365 * DAY_MS })
  const { cert, key } = await certifyServer(authority, hosts, { now, expires: now + lifeMs })
  const [certFile, keyFile, caFile] = ['cert.pem', 'key.pem', 'ca.pem'].map((name) => join(directory, name))
  await mkdir(directory, { recursive: true })
  await Promise.all([writeFile(certFile, cert), writeFile(keyFile, key), writeFile(caFile, authority.cert)])
  const { publicKey, serialNumber } = new X509Certificate(cert)
  const spki = hash('sha256', publicKey.export({ type: 'spki', format: 'der' }), 'base64')
  return { certFile, keyFile, caFile, ca: authority.cert, spki, serialNumber }
}

/**
 * Prepares a public port with a certificate of its own. Run the node with `env`. Chromium accepts the certificate with
 * `--ignore-certificate-errors-spki-list=SPKI`. The node listens on `host` if that is an address, and otherwise on loopback.
 */
export async function selfMadeHttps(directory: string, host = '127.0.0.1', wantedPort?: number, others: string[] = []) {
  const port = wantedPort ?? (await freePort())
  const files = await writeCertificate(directory, [host, ...others])
  const { origin } = new URL(`https://${isIP(host) === 6 ? `[${host}]` : host}:${port}`)
  const address = isIP(host) === 0 ? '127.0.0.1' : host
  const env = {
    KAIROS_HTTPS_URL: origin,
    KAIROS_HTTPS_HOST: address,
    KAIROS_HTTPS_TLS_CERT: files.certFile,
    KAIROS_HTTPS_TLS_KEY: files.keyFile,
  }
  return { ...files, origin, address, port, env }
}

/** Sends one request on a new connection, and verifies the certificate for the `host` header. */
export async function askHttps({ origin, address, port, ca }, path: string, headers = {}, method = 'GET') {
  const all = { host: new URL(origin).host, ...headers }
  const [response] = await once(
    request({ host: address, port, ca, path, method, headers: all, agent: false }).end(),
    'response',
  )
  const { serialNumber } = response.socket.getPeerCertificate()
  const body = Buffer.concat(await response.toArray())
  return { status: response.statusCode, headers: response.headers, body, text: body.toString(), serialNumber }
}
