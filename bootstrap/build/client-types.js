// Writes the types of `kairos-mesh/client` from the route table. They name neither zod nor Node, so a browser project can
// check them.
import { writeFileSync } from 'node:fs'

const DIST = new URL('../../dist/node/', import.meta.url)

/**
 * @param routes - all routes of the API
 * @param table - the module `node/base/http/methods.ts`
 */
export function declareMethods(routes, table) {
  const tree = { children: {} }
  for (const method of table.methodsOf(routes).values()) {
    const leaf = method.name.split('.').reduce((node, word) => (node.children[word] ??= { children: {} }), tree)
    leaf.signature = signatureOf(method, table)
  }
  return `import type { CallOptions, Stream } from './types.js'\nexport interface Methods ${membersOf(tree)}\n`
}

function membersOf({ signature, children }) {
  const members = Object.entries(children).map(([word, child]) => `${JSON.stringify(word)}: ${membersOf(child)}`)
  return `{\n${[...(signature === undefined ? [] : [signature]), ...members].join('\n')}\n}`
}

function signatureOf(method, { paramsSchemaOf, jsonSchemaOf, rowSchemaOf }) {
  const { route, kind } = method
  const params = paramsSchemaOf(method)
  const output = (schema) => (schema === undefined ? 'Uint8Array' : typeOf(jsonSchemaOf(schema, 'output')))
  const [document, row] = [output(route.answers.document), output(rowSchemaOf(route))]
  const all = row === 'Uint8Array' ? row : `Array<${row}>`
  const answers = {
    document: `Promise<${document}>`,
    rows: `Stream<${row}>`,
    bytes: 'Stream<Uint8Array, Uint8Array>',
    either: `Stream<${document} | ${row}, ${document} | ${all}>`,
  }
  const given = `params${params.required?.length > 0 ? '' : '?'}: ${typeOf(params, params, [], true)}`
  return `${commentOf(route.summary)}(${given}, options?: CallOptions): ${answers[kind]}`
}

/** @param open - the references that are being expanded; a recursive one becomes `unknown` */
function typeOf(schema, root = schema, open = [], isInput = false) {
  const inner = (one) => typeOf(one, root, open, isInput)
  const { $ref, type } = schema
  if ($ref !== undefined) {
    const target = root.$defs?.[$ref.split('/').at(-1)]
    return target === undefined || open.includes($ref) ? 'unknown' : typeOf(target, root, [...open, $ref], isInput)
  }
  if ('const' in schema) return JSON.stringify(schema.const)
  if (schema.enum !== undefined) return schema.enum.map((value) => JSON.stringify(value)).join(' | ')
  const options = schema.anyOf ?? schema.oneOf ?? (Array.isArray(type) && type.map((one) => ({ ...schema, type: one })))
  if (options) return options.map(inner).join(' | ')
  if (schema.allOf !== undefined) return schema.allOf.map((one) => `(${inner(one)})`).join(' & ')
  if (schema.prefixItems !== undefined) return `[${schema.prefixItems.map(inner).join(', ')}]`
  if (type === 'array') return `${isInput ? 'Readonly' : ''}Array<${inner(schema.items ?? {})}>`
  if (type === 'object') return objectOf(schema, inner, isInput)
  if (schema.contentEncoding === 'base64' && schema.contentMediaType !== undefined) return 'string | Uint8Array'
  return type === 'integer' ? 'number' : (type ?? 'unknown')
}

function objectOf({ properties = {}, required = [], additionalProperties: rest }, inner, isInput) {
  const fields = Object.entries(properties).map(([name, schema]) => {
    const [mark, orUndefined] = required.includes(name) ? ['', ''] : ['?', isInput ? ' | undefined' : '']
    return `${commentOf(schema.description)}${JSON.stringify(name)}${mark}: ${inner(schema)}${orUndefined}`
  })
  if (typeof rest === 'object') fields.push(`[key: string]: ${fields.length === 0 ? inner(rest) : 'unknown'}`)
  return fields.length === 0 ? 'Record<string, never>' : `{\n${fields.join('\n')}\n}`
}

function commentOf(text) {
  return text === undefined ? '' : `/** ${text.replaceAll('*/', '*\\/')} */\n`
}

if (import.meta.main) {
  const { loadRoutes } = await import(new URL('app/start/api-document.js', DIST).href)
  const table = await import(new URL('base/http/methods.js', DIST).href)
  writeFileSync(new URL('extras/app/rpc/client/methods.d.ts', DIST), declareMethods(await loadRoutes(), table))
}
