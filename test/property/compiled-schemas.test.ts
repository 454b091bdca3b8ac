import { deepStrictEqual } from 'node:assert'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { CORE_COMMANDS, createCommandTable, type AnyDefinition } from '../../consensus/cell-state/index.ts'
import { FEATURES } from '../../node/features.ts'
import { BOX_BYTES } from '../../node/mesh/cell/secret-box.ts'
import type { Codec } from '../../protocols/shared/codec.ts'
import { encode } from '../../protocols/shared/dag-cbor.ts'
import { codeOf, messageOf } from '../../protocols/shared/errors.ts'
import { COMPILE_AFTER_USES } from '../../protocols/shared/schema-parser.ts'
import { IS_SAMPLE, rounds, SEED } from '../helpers/seeds.ts'

const modules = await Promise.all(FEATURES.map(({ commands }) => commands?.() ?? { COMMANDS: [] }))
const DEFINITIONS: AnyDefinition[] = [...CORE_COMMANDS, ...modules.flatMap(({ COMMANDS }) => COMMANDS)]

const cid = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const peer = `12D3KooW${'a'.repeat(44)}`
const nonce = new Uint8Array(16)
const box = new Uint8Array(BOX_BYTES)
const HEAD = { id: 'one', session: { client: 'c', opened: 0, sequence: 1 }, time: 2 ** 41 }
const PIN = { cid, owner: peer, name: 'site', mode: 'direct', min: 1, max: 2, priority: 9, created: 1, expires: null }
/** Each field of a command begins as the first of these that it takes. A new kind of field needs one more. */
const FIELDS: unknown[] = [
  1,
  true,
  '7',
  cid,
  peer,
  `k${'5'.repeat(60)}`,
  `${peer}/${'0'.repeat(16)}-1`,
  nonce,
  box,
  new Uint8Array(36),
  [1, -1],
  [cid],
  [peer],
  [[peer, box]],
  [[cid, peer, 1]],
  { issuer: peer, nonce, uses: 1, expires: 1 },
  [{ ...PIN, allocations: [peer], metadata: { kind: 'site' }, origins: ['/memory/1'] }],
  [{ cid, was: 1, pin: PIN, claims: [{ by: 'name:site', mode: 'direct', min: 1, max: 2, expires: 1 }] }],
  [{ name: 'site', was: null, is: { held: cid, isOurs: true, next: cid } }],
]

/** On both sides of usual bounds. */
const SIZES = [0, 1, 9, 10, 16, 17, 64, 65, 128, 129, 255, 256, 257]
const size = fc.constantFrom(...SIZES)
const edit = fc.record({
  kind: fc.constantFrom('replace', 'resize', 'remove', 'add'),
  at: fc.noBias(fc.nat()),
  size,
  key: fc.constantFrom('', '0', 'other', 'was', '__proto__', 'constructor'),
  other: fc.oneof(
    fc.constantFrom(...FIELDS),
    fc.constantFrom<unknown>(null, false, [], {}, CID.parse(cid), '\n', -1, -2, 0.5, 2 ** 30 + 1, 2 ** 53, 2n ** 60n),
    size.map((length) => '🌍'.repeat(length)),
  ),
})
type Edit = typeof edit extends fc.Arbitrary<infer Value> ? Value : never

const LEAVES = [
  0,
  5,
  1000,
  2 ** 20,
  'a',
  'a.a',
  'kv:a',
  'member/a',
  `a/${'a'.repeat(16)}`,
  'a'.repeat(8),
  'a'.repeat(22),
  'a'.repeat(23),
  ...[16, 32, 64].flatMap((length) => ['a'.repeat(length), new Uint8Array(length)]),
]

/** A value that a schema takes. One that is not among the known values is put together from its parts. */
function valueOf(schema): unknown {
  const { type, shape, element, items, options, innerType, entries, values, keyType, valueType } = schema.def
  const known = [...FIELDS, ...LEAVES].find((one) => z.safeParse(schema, one).success)
  if (known !== undefined) return known
  if (type === 'object') return Object.fromEntries(Object.entries(shape).map(([key, inner]) => [key, valueOf(inner)]))
  if (type === 'null') return null
  if (type === 'array') return [valueOf(element)]
  if (type === 'tuple') return items.map(valueOf)
  if (type === 'record') return { [valueOf(keyType)]: valueOf(valueType) }
  if (type === 'enum' || type === 'literal') return Object.values(entries ?? values)[0]
  const inner = innerType ?? options?.[0]
  return inner && valueOf(inner)
}

/** A valid command, with its optional fields too. */
function sampleOf({ type, since, schema }: AnyDefinition): unknown {
  const fields = Object.entries(schema).map(([name, field]) => {
    const value = valueOf(field)
    const { error } = z.safeParse(field, value)
    return error ? expect.fail(`none of FIELDS fits ${name} of ${type}: ${z.prettifyError(error)}`) : [name, value]
  })
  return { ...HEAD, v: since, type, ...Object.fromEntries(fields) }
}

/** Of a list or a map; anything else has none. */
function entriesOf(value: unknown): [string, unknown][] {
  const isMap = value !== null && Object.getPrototypeOf(value) === Object.prototype
  return isMap || Array.isArray(value) ? Object.entries(value as object) : []
}

function pathsIn(value: unknown): string[][] {
  return entriesOf(value).flatMap(([key, inner]) => [[key], ...pathsIn(inner).map((path) => [key, ...path])])
}

function resized(value: unknown, length: number): unknown {
  if (typeof value === 'string') return value.padEnd(length, 'a').slice(0, length)
  if (value instanceof Uint8Array) return new Uint8Array(length)
  return Array.isArray(value) ? Array.from({ length }, () => value[0] ?? null) : length
}

function editedAt(value: unknown, [first, ...rest]: string[], change: Edit): unknown {
  const entries = entriesOf(value).flatMap((entry): [string, unknown][] => {
    const [key, inner] = entry
    if (key !== first) return [entry]
    if (rest.length > 0) return [[key, editedAt(inner, rest, change)]]
    if (change.kind === 'remove') return []
    if (change.kind === 'add') return [entry, [change.key, change.other]]
    return [[key, change.kind === 'resize' ? resized(inner, change.size) : change.other]]
  })
  return Array.isArray(value) ? entries.map(([, inner]) => inner) : Object.fromEntries(entries)
}

function edited(command: unknown, change: Edit): unknown {
  const paths = pathsIn(command)
  return editedAt(command, paths[change.at % paths.length]!, change)
}

/** Each of a command's own fields at each size: chance seldom meets a bound. */
function resizings(sample: unknown, { schema }: AnyDefinition): Edit[] {
  return pathsIn(sample).flatMap(([field], at) =>
    Object.hasOwn(schema, field!)
      ? SIZES.map((size): Edit => ({ kind: 'resize', at, size, key: '', other: null }))
      : [],
  )
}

/** The command with the order of its keys, or why it is refused. */
function outcome(codec: Codec<unknown>, bytes: Uint8Array): object {
  try {
    const command = codec.decode(bytes)
    return { command, order: pathsIn(command) }
  } catch (error) {
    return { code: codeOf(error), message: messageOf(error) }
  }
}

/** One that is past the use at which it is compiled; with `jitless` it never is. */
function usedCodec({ jitless }: { jitless: boolean }): Codec<unknown> {
  const { codec } = createCommandTable(DEFINITIONS)
  const before = z.config().jitless
  z.config({ jitless })
  for (let use = 0; use < COMPILE_AFTER_USES; use++) outcome(codec, encode(null))
  z.config({ jitless: before })
  return codec
}

describe('a member that has compiled the schema of commands, and one that has not', () => {
  const [compiled, uncompiled] = [usedCodec({ jitless: false }), usedCodec({ jitless: true })]

  for (const definition of DEFINITIONS.filter((_, at) => !IS_SAMPLE || at % 10 === 0))
    it(`decode or refuse ${definition.type} alike, whatever is changed in it`, async () => {
      const sample = sampleOf(definition)
      for (const codec of [compiled, uncompiled]) deepStrictEqual(codec.decode(encode(sample)), sample)
      const isSame = (changes: Edit[]): void => {
        const bytes = encode(changes.reduce(edited, sample))
        deepStrictEqual(outcome(compiled, bytes), outcome(uncompiled, bytes))
      }
      for (const change of resizings(sample, definition)) isSame([change])
      const edits = fc.array(edit, { minLength: 1, maxLength: 2 })
      await fc.assert(fc.property(edits, isSame), { seed: SEED, numRuns: rounds(8 * pathsIn(sample).length) })
    })
})
