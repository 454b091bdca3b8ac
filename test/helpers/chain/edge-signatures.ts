import { createHash, createPrivateKey, createPublicKey, sign } from 'node:crypto'
import { ed25519 } from '@noble/curves/ed25519.js'

/**
 * Constructs ed25519 signatures of each class on which verifiers are known to differ. The construction decides whether
 * the strict rule accepts one, and no verifier is asked. Wherever that is possible, a refused signature breaks only one
 * rule, so that a verifier that lacks this rule accepts it.
 */
export interface EdgeSignature {
  of: string
  /** These three are in hex. */
  key: string
  message: string
  signature: string
  valid: boolean
}

const { Point } = ed25519
type Point = typeof Point.BASE
const [P, L] = [Point.Fp.ORDER, Point.Fn.ORDER]
const SIGN = 1n << 255n

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
const toBytes = (value: bigint): Buffer => Buffer.from(value.toString(16).padStart(64, '0'), 'hex').reverse()
const toNumber = (bytes: Uint8Array): bigint => BigInt(`0x${hex(bytes.toReversed())}`)
const digest = (...parts: (Uint8Array | string)[]): Buffer =>
  parts.reduce((hash, part) => hash.update(part), createHash('sha512')).digest()
const scalar = (...parts: (Uint8Array | string)[]): bigint => toNumber(digest(...parts)) % L

function decode(bytes: Uint8Array): Point | undefined {
  try {
    return Point.fromBytes(bytes)
  } catch {
    return undefined
  }
}

/** @returns the eight points of small order, as the multiples of one of order 8 */
function findTorsion(): Point[] {
  for (let y = 2n; ; y++) {
    const point = decode(toBytes(y))
    // Multiplying by L leaves only the part of small order.
    const small = point?.multiplyUnsafe(L - 1n).add(point)
    if (small && !small.double().double().is0())
      return Array.from({ length: 8 }, (_, times) => small.multiplyUnsafe(BigInt(times)))
  }
}

/** A key or an R. Its point is `secret`·B + `torsion`·T, where T has the order 8. */
interface Part {
  name: string
  secret: bigint
  torsion: number
  bytes: Uint8Array
  canonical: Uint8Array
}

/** @returns the canonical encoding of a point, and its others: with y + p, and with the sign of an x that is zero */
function listEncodings(name: string, secret: bigint, torsion: number, point: Point): Part[] {
  const [{ x, y }, canonical] = [point.toAffine(), point.toBytes()]
  const ys = y + P < SIGN ? [y, y + P] : [y]
  const signs = x === 0n ? [0n, SIGN] : [(x & 1n) * SIGN]
  return ys
    .flatMap((one) => signs.map((signBit) => toBytes(one + signBit)))
    .map((bytes, at) => ({ name: at === 0 ? name : `${name}, non-canonical ${at}`, secret, torsion, bytes, canonical }))
}

function listParts(role: string, torsions: Point[]): { plain: Part; mixed: Part[]; small: Part[] } {
  const secret = scalar(role)
  const point = Point.BASE.multiplyUnsafe(secret)
  const [plain, ...mixed] = torsions.flatMap((one, at) =>
    listEncodings(`${role} = xB + ${at}T`, secret, at, point.add(one)),
  )
  return { plain: plain!, mixed, small: torsions.flatMap((one, at) => listEncodings(`${role} = ${at}T`, 0n, at, one)) }
}

/**
 * Signs so that the equation holds once the cofactor is cleared.
 *
 * @param isExact - whether it also holds as it stands, which depends on the message
 * @param hashed - the encodings that enter the hash, since some verifiers encode the points anew
 * @returns nothing if no message gives that
 */
function signWith(a: Part, r: Part, isExact: boolean, hashed: 'bytes' | 'canonical' = 'bytes'): EdgeSignature[] {
  for (let attempt = 0; attempt < 128; attempt++) {
    const message = Buffer.from(`message ${attempt}`)
    const k = scalar(r[hashed], a[hashed], message)
    if (((r.torsion + Number(k % 8n) * a.torsion) % 8 === 0) !== isExact) continue
    return [
      {
        of: `${a.name}; ${r.name}; holds ${isExact ? 'exactly' : 'only with the cofactor'}, over its ${hashed} form`,
        key: hex(a.bytes),
        message: hex(message),
        signature: hex(r.bytes) + hex(toBytes((r.secret + k * a.secret) % L)),
        valid: isExact && a.secret !== 0n && r.secret !== 0n,
      },
    ]
  }
  return []
}

function withOddPoints(): EdgeSignature[] {
  const torsions = findTorsion()
  const [keys, rs] = [listParts('A', torsions), listParts('R', torsions)]
  // With a part of order 8 in the key, some message makes up for any such part in R.
  const mixedKey = keys.mixed[0]!
  const signEach = (a: Part, r: Part): EdgeSignature[] => [
    ...signWith(a, r, true),
    ...(hex(a.bytes) + hex(r.bytes) === hex(a.canonical) + hex(r.canonical) ? [] : signWith(a, r, true, 'canonical')),
  ]
  return [
    ...keys.small.flatMap((a) => [...signEach(a, rs.plain), ...signWith(a, rs.small[0]!, true)]),
    ...rs.small.flatMap((r) => signEach(mixedKey, r)),
    ...signWith(keys.plain, rs.small[0]!, true),
    ...keys.mixed.flatMap((a) => [...signWith(a, rs.plain, true), ...signWith(a, rs.plain, false)]),
    ...rs.mixed.flatMap((r) => [...signWith(mixedKey, r, true), ...signWith(keys.plain, r, false)]),
  ]
}

function signOrdinarily(of: string, message: Uint8Array): EdgeSignature {
  const der = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), digest(of).subarray(0, 32)])
  const secret = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
  const key = createPublicKey(secret).export({ format: 'der', type: 'spki' }).subarray(-32)
  return { of, key: hex(key), message: hex(message), signature: hex(sign(null, message, secret)), valid: true }
}

function findOrdinary(of: string, fits: (signature: string) => boolean): EdgeSignature {
  for (let attempt = 0; ; attempt++) {
    const one = signOrdinarily(of, Buffer.from(`message ${attempt}`))
    if (fits(one.signature)) return one
  }
}

function withDamage(): EdgeSignature[] {
  // A verifier that pads a short signature would accept this one without its last byte.
  const good = findOrdinary('S ends with a zero byte', (signature) => signature.endsWith('00'))
  const [r, s] = [good.signature.slice(0, 64), good.signature.slice(64)]
  const change = (text: string, how: (value: bigint) => bigint) => hex(toBytes(how(toNumber(Buffer.from(text, 'hex')))))
  const flip = (text: string, bit: bigint) => change(text, (value) => value ^ (1n << bit))
  const refused = (of: string, fields: Partial<EdgeSignature>) => ({ ...good, of, ...fields, valid: false })
  let y = 2n
  while (decode(toBytes(y)) !== undefined) y += 1n
  const noPoint = hex(toBytes(y))
  const limits = [0n, 1n, L - 1n, L, P].map((value) => hex(toBytes(value)))
  return [
    good,
    ...[1n, 2n, 4n, 8n, 15n].map((n) => refused(`S + ${n}L`, { signature: r + change(s, (value) => value + n * L) })),
    refused('−S', { signature: r + change(s, (value) => L - value) }),
    ...[0n, 127n, 248n, 252n, 253n, 254n, 255n].flatMap((bit) => [
      refused(`bit ${bit} of R`, { signature: flip(r, bit) + s }),
      refused(`bit ${bit} of S`, { signature: r + flip(s, bit) }),
      refused(`bit ${bit} of A`, { key: flip(good.key, bit) }),
    ]),
    ...limits.flatMap((one) => [
      refused(`S = ${one}`, { signature: r + one }),
      refused(`R = S = ${one}`, { signature: one + one }),
    ]),
    refused('A is no point', { key: noPoint }),
    refused('R is no point', { signature: noPoint + s }),
    refused('another message', { message: `${good.message}00` }),
    ...['', r, r + s.slice(0, -2), `${r + s}00`, `00${r + s}`, `${r}00${s}`, r + s + good.key].map((signature) =>
      refused(`a signature of ${signature.length / 2} bytes`, { signature }),
    ),
    ...withWrongPoint(),
  ]
}

/** Signatures whose equation gives a point that is nearly R, which a verifier takes if it compares only a part. */
function withWrongPoint(): EdgeSignature[] {
  const [a, r, message] = [scalar('A'), scalar('R'), Buffer.from('message')]
  const [key, right] = [a, r].map((secret) => Point.BASE.multiplyUnsafe(secret).toBytes()) as [Uint8Array, Uint8Array]
  return [0n, 128n, 248n, 254n, 255n].map((bit) => {
    const wrong = toBytes(toNumber(right) ^ (1n << bit))
    const signature = hex(wrong) + hex(toBytes((r + scalar(wrong, key, message) * a) % L))
    return { of: `R differs from sB − kA in bit ${bit}`, key: hex(key), message: hex(message), signature, valid: false }
  })
}

/** After R and the key, SHA-512's padding needs another block from 48 bytes of a message on, and a block is full at 64. */
const LENGTHS = [0, 1, 47, 48, 63, 64, 65, 176, 1023]

let made: EdgeSignature[] | undefined

export function makeEdgeSignatures(): EdgeSignature[] {
  return (made ??= [
    ...LENGTHS.map((length) => signOrdinarily(`a message of ${length} bytes`, Buffer.alloc(length, length))),
    ...withOddPoints(),
    ...withDamage(),
  ])
}
