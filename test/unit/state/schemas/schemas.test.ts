import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { Checker } from '../../../../node/state/schemas/checker.ts'
import { whyUnreadable } from '../../../../node/state/schemas/compatibility.ts'
import { createVersion, pack, unpack, validatorOf } from '../../../../node/state/schemas/version.ts'

const versionOf = (schema, known = []) =>
  createVersion(schema, (cid) => known.find((one) => one.cid === cid)?.documents)
const problem = (schema, value) => validatorOf(versionOf(schema)).problem(value)
const object = (properties, required = []) => ({ type: 'object', properties, required })
const [text, integer] = [{ type: 'string' }, { type: 'integer' }]

describe('schemas', () => {
  it('have a CID that ignores formatting, and keep what they refer to by CID', () => {
    const item = versionOf({ type: 'integer', minimum: 1 })
    expect(versionOf({ minimum: 1, type: 'integer' }).cid).to.equal(item.cid)
    const list = versionOf({ items: { $ref: item.cid, maximum: 5 } }, [item])
    const validator = validatorOf(unpack(list.cid, pack(list)))
    expect([[1, 5], [0], [6]].map((value) => validator.problem(value))).to.deep.equal([
      undefined,
      '/0 must be >= 1',
      '/0 must be <= 5',
    ])
  })

  it('of 64 KiB fit into one command', () => {
    expect(pack(versionOf({ description: randomBytes(49_000).toString('base64') })).length).to.be.below(60_000)
  })

  it('are refused if they are hostile or not understood', () => {
    const doubling = Object.fromEntries(
      Array.from({ length: 30 }, (_, n) => [n, { allOf: [0, 1].map(() => ({ $ref: `#/$defs/${n + 1}` })) }]),
    )
    const repeated = {
      $defs: { e: { const: 'x'.repeat(30_000) } },
      anyOf: Array.from({ length: 900 }, () => ({ $ref: '#/$defs/e' })),
    }
    for (const [schema, reason] of [
      [{ $defs: { ...doubling, 30: text }, $ref: '#/$defs/0' }, /2000 subschemas|levels deep/],
      [repeated, /512 KiB/],
      [{ items: { $ref: '#' } }, /cycles/],
      [{ $ref: 'https://example.org/s.json' }, /local reference/],
      [{ $ref: '#/$defs/constructor', $defs: {} }, /does not exist/],
      [{ requried: ['id'] }, /#\/requried is not supported/],
      [{ type: 'text' }, /#\/type/],
      [{ pattern: '(?=a)' }, /RE2/],
      [{ allOf: Array.from({ length: 30 }, (_, n) => ({ pattern: `${n}a{1000}` })) }, /patterns are too large/],
      [{ description: 'x'.repeat(65_536) }, /64 KiB/],
      [JSON.parse(`${'{"not":'.repeat(500)}true${'}'.repeat(500)}`), /levels deep/],
    ])
      expect(() => validatorOf(versionOf(schema)))
        .to.throw(reason)
        .with.property('code', 'E_SCHEMA_INVALID')
  })

  it('check patterns and unique items in linear time', () => {
    expect(problem({ pattern: '^(a+)+$' }, `${'a'.repeat(5000)}!`)).to.match(/must match pattern/)
    const items = Array.from({ length: 50_000 }, (_, n) => ({ n, m: 0 }))
    expect(problem({ uniqueItems: true }, items)).to.equal(undefined)
    expect(problem({ uniqueItems: true }, [...items, { m: 0, n: 7 }])).to.match(/duplicate/)
  })

  it('stop a check that takes too long, and go on with small values', () => {
    const validator = validatorOf(versionOf({ allOf: Array.from({ length: 300 }, () => ({ uniqueItems: true })) }))
    const checker = new Checker(undefined)
    const check = (value) => checker.run([{ name: 'slow', validator, value: JSON.stringify(value) }])
    const large = Array.from({ length: 150_000 }, (_, n) => n)
    expect(() => check(large))
      .to.throw('took longer')
      .with.property('code', 'E_SCHEMA_COSTLY')
    expect(() => check(large)).to.throw('has just taken too long')
    expect(check([1, 2])).to.deep.equal([undefined])
  })

  it('are compatible if an open reader accepts all that a closed writer writes', () => {
    for (const [writer, reader, reason] of [
      [object({ a: text }), object({ a: text, b: integer })],
      [object({ a: text, b: integer }), { ...object({ a: text }), additionalProperties: false }],
      [integer, { type: ['number', 'null'] }],
      [{ enum: ['a'] }, { enum: ['a', 'b'] }],
      [{ type: ['string', 'null'] }, { anyOf: [text, { type: 'null' }] }],
      [
        { ...integer, exclusiveMinimum: 0 },
        { minimum: 0, maxLength: 1 },
      ],
      [object({ a: text }), object({ a: text }, ['a']), '#/properties/a is required'],
      [object({ a: text }), object({ a: integer }), '#/properties/a may be of the type string'],
      [{ type: 'number' }, integer, 'type number'],
      [{ enum: ['a', 'b'] }, { enum: ['a'] }, 'may be "b"'],
      [{ maximum: 5 }, { exclusiveMaximum: 5 }, '#/exclusiveMaximum is stricter'],
      [{ items: text }, { items: { ...text, maxLength: 3 } }, '#/items/maxLength'],
      [{ additionalProperties: text }, { properties: { a: integer } }, '#/properties/a'],
      [{ allOf: [object({ a: text })] }, object({ a: integer }), 'type'],
      [{ pattern: '^a' }, { pattern: '^a|^b' }, '#/pattern has changed in a way that cannot be decided'],
    ]) {
      const found = whyUnreadable(writer, reader)
      if (reason === undefined) expect(found).to.equal(undefined)
      else expect(found, JSON.stringify(reader)).to.match(reason === 'type' ? /type|decided/ : new RegExp(reason))
    }
  })
})
