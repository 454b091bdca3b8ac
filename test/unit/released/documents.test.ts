import { expect } from 'chai'
import { z } from 'zod'
import { ROUTES } from '../../helpers/api/routes.ts'
import { LAST_RELEASE, readDocuments, type Shape } from '../../helpers/releases.ts'

/** The part of JSON Schema that our answers use. */
interface Schema {
  $ref?: string
  $defs?: Record<string, Schema>
  type?: string | string[]
  properties?: Record<string, Schema>
  additionalProperties?: Schema | false
  items?: Schema
  prefixItems?: Schema[]
  anyOf?: Schema[]
  oneOf?: Schema[]
  const?: unknown
}

describe(`what a node of release ${LAST_RELEASE} answered`, () => {
  it('is still there, and of the same type', () => {
    for (const [request, shape] of Object.entries(readDocuments())) {
      const document = ROUTES.find(({ method, path }) => request === `${method} ${path}`)?.answers.document
      expect(document, request).to.not.equal(undefined)
      expect(missing(document!, shape), request).to.deep.equal([])
    }
  })
})

/** @returns paths of what the shape has and the schema does not promise */
function missing(schema: z.ZodType, shape: Shape): string[] {
  const root = z.toJSONSchema(schema, { io: 'output' }) as Schema
  return walk(root, shape, '')

  function walk(given: Schema, shape: Shape, path: string): string[] {
    const found = given.$ref === undefined ? given : root.$defs![given.$ref.replace('#/$defs/', '')]!
    const choices = found.anyOf ?? found.oneOf
    if (choices !== undefined) {
      const results = choices.map((choice) => walk(choice, shape, path))
      return results.find((result) => result.length === 0) ?? results.toSorted((a, b) => a.length - b.length)[0]!
    }
    if (typeof shape === 'string') {
      if (found.type === undefined && found.const === undefined) return []
      const types = [found.type ?? typeof found.const].flat().map((type) => (type === 'integer' ? 'number' : type))
      return shape.split('|').every((part) => types.includes(part)) ? [] : [`${path}: ${shape}`]
    }
    if (Array.isArray(shape)) {
      const items = found.items ?? found.prefixItems?.[0]
      if (isOpen(found) && items === undefined) return []
      return items === undefined ? [`${path}: list`] : shape.flatMap((item) => walk(items, item, `${path}[]`))
    }
    return Object.entries(shape).flatMap(([name, inner]) => {
      const own = found.properties?.[name] ?? (found.additionalProperties || undefined)
      if (own === undefined) return isOpen(found) ? [] : [`${path}.${name}`]
      return walk(own, inner, `${path}.${name}`)
    })
  }
}

/** Says nothing of what is in it. */
function isOpen({ type, properties }: Schema): boolean {
  return type === undefined && properties === undefined
}
