// Stands in for a certificate authority. It checks no signature and no proof; test/internet uses a real one.
// oxlint-disable-next-line import/no-unassigned-import
import 'reflect-metadata'
import * as x509 from '@peculiar/x509'
import { Receiver } from './receiver.ts'

export const TERMS = 'https://authority.example/terms'
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

/** While `isUnreached` is true, it says that it cannot connect to the host. */
export async function startAuthority() {
  const server = await Receiver.open()
  const { privateKey: signingKey } = await crypto.subtle.generateKey(ALGORITHM, false, ['sign'])
  const at = (path: string) => `${server.url}/${path}`
  const authority = { directory: at('directory'), isUnreached: false, orders: 0, close: () => server.close() }
  let identifier, chain
  const order = () => ({
    status: chain ? 'valid' : 'ready',
    authorizations: [at('check')],
    finalize: at('finalize'),
    certificate: chain && at('chain'),
  })
  const answers = {
    directory: () => ({
      newNonce: at('any'),
      newAccount: at('any'),
      newOrder: at('new'),
      meta: { termsOfService: TERMS },
    }),
    new({ identifiers }) {
      ;[identifier, chain] = [identifiers[0], undefined]
      authority.orders++
    },
    check: () => ({
      status: authority.isUnreached ? 'invalid' : 'valid',
      identifier,
      challenges: [{ type: 'tls-alpn-01', url: at('any'), token: 't', error: { detail: 'Timeout during connect' } }],
    }),
    async finalize({ csr }) {
      const { publicKey, extensions } = new x509.Pkcs10CertificateRequest(Buffer.from(csr, 'base64url'))
      const names = { subject: 'CN=home', issuer: 'CN=authority' }
      const fields = { ...names, publicKey, extensions, signingKey, signingAlgorithm: ALGORITHM }
      // Loading libp2p's TLS replaces the library's default provider with one that cannot use Node's keys.
      chain = String(await x509.X509CertificateGenerator.create(fields, crypto))
    },
    chain: () => chain,
  }
  server.answer = async (response, { url, body }) => {
    const payload = Buffer.from(body && JSON.parse(body).payload, 'base64url').toString()
    const answer = (await answers[url.slice(1)]?.(JSON.parse(payload || '{}'))) ?? order()
    response.writeHead(200, { 'replay-nonce': 'n', location: at('any') })
    response.end(typeof answer === 'string' ? answer : JSON.stringify(answer))
  }
  return authority
}
