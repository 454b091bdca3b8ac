import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { expect } from 'chai'
import dns from 'dns-packet'
import { serverNameOf } from '../../../../../node/extras/mesh/https/acme/challenges.ts'
import { AcmeClient } from '../../../../../node/extras/mesh/https/acme/client.ts'
import { orderCertificate } from '../../../../../node/extras/mesh/https/acme/order.ts'
import { Refusal } from '../../../../../node/extras/mesh/https/acme/problems.ts'
import { Renewal } from '../../../../../node/extras/mesh/https/acme/renewal.ts'
import { answerQuery } from '../../../../../node/extras/mesh/https/acme/responder.ts'
import { Certificate } from '../../../../../node/extras/mesh/https/certificate.ts'
import { checkCertificate } from '../../../../../node/extras/mesh/https/checks.ts'
import { certifyServer, createAuthority } from '../../../../../node/extras/state/tokens/x509.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000]
const START = Date.UTC(2030, 0, 1)
const { signal } = new AbortController()

/** An authority that issues for 90 days, and a node that can be restarted, under one clock. */
async function world() {
  const issuer = await createAuthority('Test', { now: START, expires: START + 999 * DAY })
  const stored = new Map()
  const w = {
    now: START,
    aheadMs: 0,
    orders: [],
    failure: undefined,
    window: undefined,
    renewal: undefined,
    restart,
    run,
  }
  async function restart() {
    w.renewal = await Renewal.open({
      hosts: ['home.example'],
      key: 'k',
      store: { get: async (key) => stored.get(key), put: async (key, value) => void stored.set(key, value) },
      now: () => w.now + w.aheadMs,
      async order() {
        w.orders.push(w.now)
        if (w.failure !== undefined) return w.failure()
        return new Certificate(
          await certifyServer(issuer, ['home.example'], { now: w.now + DAY, expires: w.now + 90 * DAY }),
        )
      },
      askWindow: async () => w.window,
      onChange() {},
    })
  }
  async function run(ms: number, stepMs: number) {
    for (const end = w.now + ms; w.now < end; w.now += stepMs) await w.renewal.tend(signal).catch(() => undefined)
  }
  await restart()
  return w
}
const failing =
  (more = {}) =>
  () =>
    Promise.reject(Object.assign(new Error('no'), more))

describe('the renewal of a certificate', () => {
  inFull.it('comes after two thirds of each life if the authority gives no advice', async () => {
    const w = await world()
    await w.run(200 * DAY, DAY)
    expect(w.orders.map((at) => (at - START) / DAY)).to.eql([0, 60, 120, 180])
  })

  inFull.it('follows the authority’s window, but leaves a quarter of the life', async () => {
    for (const [from, earliest, latest] of [
      [10, 10, 12],
      [88, 67, 68],
    ]) {
      const w = await world()
      w.window = { start: START + from * DAY, end: START + (from + 2) * DAY }
      await w.run((latest + 1) * DAY, DAY)
      expect((w.orders[1] - START) / DAY).to.be.within(earliest, latest)
    }
  })

  it('fails fewer than five times in the first hour, however often the node restarts', async () => {
    const w = await world()
    w.failure = failing()
    for (let minute = 0; minute < 60; minute++) await w.restart().then(() => w.run(MINUTE, MINUTE))
    expect(w.orders.length).to.be.within(3, 4)
  })

  it('counts an order during which the node was killed', async () => {
    const w = await world()
    const begun = Promise.withResolvers()
    w.failure = () => new Promise(() => begun.resolve())
    void w.renewal.tend(signal)
    await begun.promise
    await w.restart()
    await w.run(MINUTE / 2, 1000)
    expect(w.orders).to.have.length(1)
  })

  it('waits as long as the authority asks, up to a week', async () => {
    for (const [asked, waited] of [
      [2, 2],
      [400, 7],
    ]) {
      const w = await world()
      w.failure = failing({ retryAfterMs: asked * DAY })
      await w.run(8 * DAY, HOUR)
      expect(w.orders[1] - START).to.equal(waited * DAY)
    }
  })

  it('is not repeated after a refusal that only a person can end', async () => {
    const w = await world()
    w.failure = () => Promise.reject(new Refusal('refuses', { type: 'urn:ietf:params:acme:error:rejectedIdentifier' }))
    await w.run(3 * DAY, HOUR)
    expect([w.orders.length, w.renewal.nextOrderAt]).to.eql([1, undefined])
  })

  inFull.it('orders rarely under a clock that is a year ahead, and goes on when the clock is corrected', async () => {
    const w = await world()
    w.aheadMs = 365 * DAY
    await w.run(DAY, HOUR)
    expect(w.orders).to.have.length(4)
    w.aheadMs = 0
    await w.run(62 * DAY, DAY)
    expect(w.orders).to.have.length(5)
  })

  it('is a warning once it has failed three times, and a failure when the certificate has expired', async () => {
    const w = await world()
    await w.run(60 * DAY, DAY)
    w.failure = failing()
    await w.run(MINUTE, MINUTE)
    expect(checkCertificate(w.renewal, w.now)).not.to.have.property('remedy')
    await w.run(HOUR, MINUTE)
    expect(checkCertificate(w.renewal, w.now)).to.include({ ok: true }).and.to.have.property('remedy')
    await w.run(31 * DAY, HOUR)
    expect(checkCertificate(w.renewal, w.now)).to.include({ ok: false })
    w.failure = undefined
    await w.run(7 * HOUR, HOUR)
    expect(checkCertificate(w.renewal, w.now)).not.to.have.property('remedy')
  })
})

describe('the ACME client', () => {
  async function failureWith(answer, work = (client) => client.signIn(undefined)): Promise<any> {
    const server = createServer((incoming, outgoing) => {
      const urls = {
        newNonce: `${base}/nonce`,
        newAccount: `${base}/account`,
        newOrder: `${base}/order`,
        renewalInfo: base,
      }
      outgoing.setHeader('replay-nonce', 'n')
      if (incoming.method === 'POST') answer(outgoing)
      else outgoing.end(JSON.stringify(urls))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const base = `http://127.0.0.1:${server.address().port}`
    const client = new AcmeClient(base, generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey, signal)
    return work(client)
      .catch((error) => error)
      .finally(() => server.close().closeAllConnections())
  }
  const problem = (kind: string, detail = '') => JSON.stringify({ type: `urn:ietf:params:acme:error:${kind}`, detail })

  it('passes on a rate limit with its pause, and keeps the authority’s text harmless', async () => {
    const error = await failureWith((out) =>
      out.writeHead(429, { 'retry-after': '60' }).end(problem('rateLimited', 'a\x1b[2Jb')),
    )
    expect(error).to.include({ code: 'E_ACME_REFUSED', retryAfterMs: MINUTE })
    expect(error.message).not.to.include('\x1b')
    expect(error.hint).to.match(/^wait/)
  })

  it('passes on a long reason with its links, also that of an outage', async () => {
    const said = { detail: `${'x'.repeat(900)} https://a.example`, instance: 'https://b.example' }
    const headers = { link: '<https://c.example>; rel="terms-of-service"' }
    for (const status of [403, 503])
      expect((await failureWith((out) => out.writeHead(status, headers).end(JSON.stringify(said)))).message).to.include(
        `${said.detail} ; https://c.example ; https://b.example`,
      )
  })

  it('passes on the words of a proxy, from its web page or its own form of JSON', async () => {
    const page = '<html><style>p{}</style><p>Down. <a href="https://a.example/?a&amp;b">Status</a></p>'
    const answers = { [page]: 'Down. https://a.example/?a&b Status', '{"message":"down"}': '{"message":"down"}' }
    for (const [body, words] of Object.entries(answers))
      expect((await failureWith((out) => out.writeHead(502).end(body))).message).to.include(`502: ${words}`)
  })

  it('sends nothing more after a long pause is asked for, by a refusal or by an answer', async () => {
    const life = { now: START, expires: START + DAY }
    const replaces = new Certificate(await certifyServer(await createAuthority('Test', life), ['a.example'], life))
    for (const status of [503, 409, 201]) {
      let posts = 0
      const order = JSON.stringify({ status: 'pending', authorizations: [], finalize: '' })
      const error = await failureWith(
        (out) => out.writeHead(status, { 'retry-after': '3600', 'x-post': ++posts }).end(order),
        (client) => orderCertificate(client, { hosts: ['a.example'], replaces }),
      )
      expect([posts, error.retryAfterMs], `${status}`).to.eql([1, HOUR])
    }
  })

  it('repeats a request after a short pause', async () => {
    const statuses = [503, 201]
    const answer = (out) => out.writeHead(statuses.shift(), { 'retry-after': '0.01', location: 'a' }).end()
    expect([await failureWith(answer), statuses]).to.eql([undefined, []])
  })

  it('gives up on an authority that refuses every nonce, sends a web page, or sends too much', async () => {
    expect((await failureWith((out) => out.writeHead(400).end(problem('badNonce')))).message).to.include('badNonce')
    expect((await failureWith((out) => out.writeHead(503).end('<html>'))).message).to.include('its status is 503')
    expect((await failureWith((out) => out.end(Buffer.alloc(300_000)))).message).to.include('too long')
  })

  it('expects an address under the name of its reverse mapping', () => {
    expect(serverNameOf('192.0.2.1')).to.equal('1.2.0.192.in-addr.arpa')
    expect(serverNameOf('2001:db8::1')).to.equal(`1.${'0.'.repeat(23)}8.b.d.0.1.0.0.2.ip6.arpa`)
  })
})

describe('the DNS responder', () => {
  const records = new Map([['_acme-challenge.a.example', 'proof']])
  const packet = (name: string, type = 'TXT', more = {}) =>
    dns.encode({ type: 'query', id: 7, questions: [{ name, type }], ...more })
  const ask = (name: string, type?: string) => dns.decode(answerQuery(packet(name, type), records))

  it('answers for its records in the resolver’s spelling, and refuses other names', () => {
    const { answers, flag_aa: isAuthoritative } = ask('_ACME-challenge.A.example')
    expect([answers[0].name, String(answers[0].data), isAuthoritative]).to.eql([
      '_ACME-challenge.A.example',
      'proof',
      true,
    ])
    expect(ask('_acme-challenge.a.example', 'A')).to.deep.include({ rcode: 'NOERROR', answers: [] })
    expect(ask('other.example')).to.deep.include({ rcode: 'REFUSED', answers: [] })
  })

  it('ignores answers, cut packets and long ones', () => {
    const query = packet('_acme-challenge.a.example')
    const bad = [packet('a.example', 'TXT', { type: 'response' }), Buffer.concat([query, Buffer.alloc(512)])]
    for (let length = 0; length < query.length; length++) bad.push(query.subarray(0, length))
    for (const bytes of bad) expect(answerQuery(bytes, records)).to.equal(undefined)
  })
})
