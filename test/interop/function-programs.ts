// Applications that use well-known packages. Each answers GET / with everything that it has computed.
import { generateKeyPairSync } from 'node:crypto'
import { COMPUTATIONS } from '../helpers/compute/computations.ts'

export const PACKAGES = ['hono@5.0.9', 'itty-router@5.0.24', 'jose@6.3.3', 'date-fns@4.4.0', 'bcryptjs@3.0.3']
export const TSCONFIG = { compilerOptions: { jsx: 'react-jsx', jsxImportSource: 'hono/jsx' } }

function pairOf(type: string, options = {}) {
  const { publicKey, privateKey } = generateKeyPairSync(type, options)
  return {
    jwk: publicKey.export({ format: 'jwk' }),
    spki: publicKey.export({ format: 'pem', type: 'spki' }),
    pkcs8: privateKey.export({ format: 'pem', type: 'pkcs8' }),
  }
}

const rsa = pairOf('rsa', { modulusLength: 2048 })
const KEYS = JSON.stringify({
  RS256: rsa,
  PS384: rsa,
  ES256: pairOf('ec', { namedCurve: 'P-256' }),
  ES512: pairOf('ec', { namedCurve: 'P-521' }),
  EdDSA: pairOf('ed25519'),
})

const computing = (imports: string, body: string): string =>
  `${imports}\nexport default { fetch: async () => Response.json(await (async () => { ${body} })()) }`

const JOSE = computing(
  `import * as jose from 'jose'`,
  `const seen = [], keys = ${KEYS}, claims = { sub: 'ü', exp: 4e9 }
  for (const [alg, { jwk, spki, pkcs8 }] of Object.entries(keys)) {
    const token = await new jose.SignJWT(claims).setProtectedHeader({ alg }).sign(await jose.importPKCS8(pkcs8, alg))
    const key = await jose.importSPKI(spki, alg)
    seen.push(/^(RS|Ed)/.test(alg) && token, await jose.calculateJwkThumbprint(jwk),
      (await jose.jwtVerify(token, jose.createLocalJWKSet({ keys: [jwk] }))).payload,
      await jose.jwtVerify(token.replace('.e', '.f'), key).catch(({ code }) => code))
  }
  for (const [alg, { spki, pkcs8 }] of [['RSA-OAEP-256', keys.RS256], ['ECDH-ES+A128KW', keys.ES256]])
    for (const enc of ['A256GCM', 'A128CBC-HS256']) {
      const box = await new jose.EncryptJWT(claims).setProtectedHeader({ alg, enc }).encrypt(await jose.importSPKI(spki, alg))
      seen.push((await jose.jwtDecrypt(box, await jose.importPKCS8(pkcs8, alg))).payload)
    }
  return seen`,
)

const HONO_JWT = computing(
  `import { sign, verify } from 'hono/jwt'`,
  `const seen = [await sign({ sub: 'ü' }, 'secret', 'HS512')]
  for (const [alg, { jwk, spki, pkcs8 }] of Object.entries(${KEYS})) {
    const [token, expired] = [await sign({ sub: 'ü' }, pkcs8, alg), await sign({ exp: 1 }, pkcs8, alg)]
    seen.push(/^(RS|Ed)/.test(alg) && token, await verify(token, spki, alg), await verify(token, jwk, alg),
      await verify(expired, spki, alg).catch(({ name }) => name))
  }
  return seen`,
)

const HONO_JSX = `import { Hono } from 'hono'
import { env } from 'hono/adapter'
import { compress } from 'hono/compress'
import { createContext, useContext, type FC } from 'hono/jsx'
import { renderToReadableStream, Suspense } from 'hono/jsx/streaming'
enum Kind { Tea = 'tea' }
const Theme = createContext('light')
const Item: FC<{ name: string }> = ({ name }) => <li class={useContext(Theme)} style={{ fontSize: 2 }}>{name}</li>
const Late = async () => <b>{await new Promise<string>((resolve) => setTimeout(resolve, 1, 'late'))}</b>
const inner = new Hono().use(compress()).get('/', (c) => c.text('tea'.repeat(999)))
export default new Hono().get('/', async (c) => {
  const streamed = await new Response(renderToReadableStream(<Suspense fallback="…"><Late /></Suspense>)).text()
  const packed = await inner.request('/', { headers: { 'accept-encoding': 'gzip' } })
  const text = await new Response(packed.body!.pipeThrough(new DecompressionStream('gzip'))).text()
  const items = [Kind.Tea, '<ü>', streamed.includes('<b>late</b>'), text.length, env(c) === c.env].map(String)
  return c.html(<Theme.Provider value="dark"><ul>{items.map((name) => <Item name={name} />)}</ul></Theme.Provider>)
})`

const DATE_FNS = computing(
  `import * as dates from 'date-fns'\nimport { de, ja } from 'date-fns/locale'`,
  `const [from, to] = [dates.parseISO('2026-01-31T23:30:00Z'), dates.parse('04.03.2026 07:05', 'dd.MM.yyyy HH:mm', 0)]
  return [dates.format(from, 'PPPPpp', { locale: de }), dates.formatDistance(from, to, { locale: ja }), dates.addMonths(from, 1),
    dates.intervalToDuration({ start: from, end: to }), dates.getISOWeek(to), dates.formatRFC7231(to),
    dates.intlFormat(from, { dateStyle: 'long', timeZone: 'Pacific/Auckland' }, { locale: 'en-GB' }),
    dates.intlFormatDistance(from, to, { locale: 'de' })]`,
)

export const PROGRAMS = {
  jose: JOSE,
  'hono-jwt': HONO_JWT,
  'hono-jsx': HONO_JSX,
  'date-fns': DATE_FNS,
  ...Object.fromEntries(Object.entries(COMPUTATIONS).map(([name, body]) => [name, computing('', body)])),
  // Unlike Node, workerd does not restore a quotation mark in the name of a field.
  forms: computing('', COMPUTATIONS.forms.replaceAll('a"', 'a')),
}
