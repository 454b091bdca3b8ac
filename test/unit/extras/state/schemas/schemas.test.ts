import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { Checker } from '../../../../../node/extras/state/schemas/checker.ts'
import { whyUnreadable } from '../../../../../node/extras/state/schemas/compatibility.ts'
import { createVersion, pack, unpack, validatorOf } from '../../../../../node/extras/state/schemas/version.ts'
import { inFull } from '../../../../helpers/in-full.ts'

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

  inFull.it('are refused if they are hostile or not understood', () => {
    const repeated = {
      $defs: { e: { const: 'x'.repeat(30_000) } },
      anyOf: Array.from({ length: 900 }, () => ({ $ref: '#/$defs/e' })),
    }
    for (const [schema, reason] of [
      [{ anyOf: Array.from({ length: 2000 }, () => true) }, /2000 subschemas/],
      [repeated, /512 KiB/],
      [{ anyOf: [text, { $ref: '#' }] }, /never end/],
      [{ items: { $ref: '#' }, not: { type: 'text' } }, /type/],
      [{ $schema: 'http://json-schema.org/draft-04/schema#' }, /draft-07/],
      [{ $ref: 'https://example.org/s.json' }, /local reference/],
      [{ $ref: '#/$defs/constructor', $defs: {} }, /does not exist/],
      [{ requried: ['id'] }, /#\/requried is not supported/],
      [{ type: 'text' }, /#\/type/],
      [{ pattern: '(a' }, /RE2/],
      [{ allOf: Array.from({ length: 30 }, (_, n) => ({ pattern: `${n}a{1000}` })) }, /patterns are too large/],
      [{ description: 'x'.repeat(65_536) }, /64 KiB/],
      [JSON.parse(`${'{"not":'.repeat(500)}true${'}'.repeat(500)}`), /levels deep/],
    ])
      expect(() => validatorOf(versionOf(schema)))
        .to.throw(reason)
        .with.property('code', 'E_SCHEMA_INVALID')
  })

  it('of draft-07 keep their meaning', () => {
    const schema = {
      $schema: 'http://json-schema.org/draft-07/schema#',
      $id: 'https://example.org/pair',
      definitions: { n: { $id: '#number', ...integer } },
      items: [{ $ref: '#number', maximum: 1 }, { $ref: 'https://example.org/pair#/definitions/n' }],
      additionalItems: false,
      dependencies: { a: ['b'], c: { required: ['d'] } },
    }
    const values = [[5, 5], { a: 1, b: 1 }, ['x'], [1, 'x'], [1, 2, 3], { a: 1 }, { c: 1 }]
    expect(values.filter((value) => problem(schema, value) === undefined)).to.deep.equal(values.slice(0, 2))
  })

  inFull.it('may be recursive, and check each part of a value once', () => {
    const tree = object({ id: integer, children: { items: { $ref: '#' } } })
    expect(problem(tree, { children: [{}, { children: [{ id: 'x' }] }] })).to.equal(
      '/children/1/children/0/id must be integer',
    )
    const closed = object({ next: { $ref: '#', unevaluatedProperties: false }, id: integer })
    expect(problem(closed, { other: 1, next: { next: { id: 1 } } })).to.equal(undefined)
    expect(problem(closed, { next: { next: { other: 1 } } })).to.match(/^\/next\/next .*other/)
    const sum = { anyOf: [integer, ...['+', '*'].map((op) => object({ left: { $ref: '#' }, op: { const: op } }))] }
    const nested = (leaf) => Array.from({ length: 200 }).reduce((left) => ({ left, op: '*' }), leaf)
    expect([1, 'x'].map((leaf) => problem(sum, nested(leaf)) === undefined)).to.deep.equal([true, false])
    const doubling = Array.from({ length: 60 }, (_, n) => ({ allOf: [0, 1].map(() => ({ $ref: `#/$defs/${n + 1}` })) }))
    expect(problem({ $defs: { ...doubling, 60: text }, $ref: '#/$defs/0' }, 'x')).to.equal(undefined)
  })

  it('that are recursive are compared through their references', () => {
    const node = (more) => object({ next: { anyOf: [{ $ref: '#/$defs/node' }, { type: 'null' }] }, ...more })
    const list = (more) => versionOf({ $defs: { node: node(more) }, items: { $ref: '#/$defs/node' } }).expanded
    expect(whyUnreadable(list({ id: integer }), list({ id: { type: 'number' }, name: text }))).to.equal(undefined)
    expect(whyUnreadable(list({ id: integer }), list({ id: text }))).to.match(
      /properties\/id may be of the type integer/,
    )
    expect(whyUnreadable(true, versionOf({ items: { anyOf: [{ $ref: '#' }] } }).expanded)).to.equal(undefined)
  })

  inFull.it('from pydantic accept what pydantic writes', () => {
    expect(problem({ ge: 1, le: '2000-01-01', max_digits: 3 }, 0)).to.equal('the value must be >= 1')
    const decimal = validatorOf(versionOf({ pattern: '^(?!^[-+.]*$)[+-]?\\d*\\.?\\d*$' }))
    expect([decimal.problem('1.5'), decimal.weight]).to.deep.equal([undefined, Infinity])
    expect(decimal.problem('-')).to.match(/must match pattern/)
    const { schemas, value } = JSON.parse(readFileSync(new URL('pydantic.json', import.meta.url), 'utf8'))
    for (const schema of schemas) {
      expect(problem(schema, value)).to.equal(undefined)
      for (const wrong of [{ price: [] }, { pet: { kind: 'cow' } }, { parts: [{}] }])
        expect(problem(schema, { ...value, ...wrong })).to.include(`/${Object.keys(wrong)[0]}`)
      expect(whyUnreadable(versionOf(schema).expanded, versionOf({ ...schema, title: 'x' }).expanded)).to.equal(
        undefined,
      )
    }
  })

  it('say why the branches of a union do not match', () => {
    const optional = (schema) => ({ anyOf: [schema, { type: 'null' }] })
    const pet = { oneOf: [object({ name: text }, ['name']), object({ lives: { maximum: 9 } }, ['lives'])] }
    const owner = object({ pet: optional(pet), friend: optional({ $ref: '#' }) })
    expect(problem(optional(text), 5)).to.equal('the value must be string')
    expect(problem(owner, { friend: { pet: { lives: 30 } } })).to.equal(
      "/friend/pet/lives must be <= 9, or /friend/pet must have required property 'name'",
    )
    expect(problem(pet, { name: 'Rex', lives: 1 })).to.equal('the value must match exactly one schema in oneOf')
  })

  inFull.it('check patterns and unique items in linear time', () => {
    expect(problem({ pattern: '^(a+)+$' }, `${'a'.repeat(5000)}!`)).to.match(/must match pattern/)
    const items = Array.from({ length: 50_000 }, (_, n) => ({ n, m: 0 }))
    expect(problem({ uniqueItems: true }, items)).to.equal(undefined)
    expect(problem({ uniqueItems: true }, [...items, { m: 0, n: 7 }])).to.match(/duplicate/)
  })

  inFull.it('stop a check that takes too long, and go on with small values', () => {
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
