// Scripts whose answers are compared with those of Node and of workerd.
import { brotliCompressSync, gzipSync } from 'node:zlib'

const part = (head: string, content: string) => `--b\r\nContent-Disposition: form-data; ${head}\r\n\r\n${content}\r\n`
const multipart = (body: string, boundary = 'b') => [`multipart/form-data; boundary=${boundary}`, body]

/** Content types and bodies on which Node and workerd agree. */
export const FORMS = [
  multipart(`${part('name="a"', '\ufefftext\r\n')}${part('name="a"', '')}--b--`),
  multipart(`${part('filename="x; name=y"; name="f"\r\ncontent-type: a/b', '\r\n\r\n--')}--b--`),
  multipart(`${part('name="f"; filename="x"', 'one\r\n--b-two')}--b--`),
  multipart(`${part('name="f"; filename="x"', 'one\r\n--bx\r\ntwo')}${part('name="g"', '')}--b--`),
  multipart(part('name="cut"', 'text')),
]
/** Here workerd has answers of its own. */
export const NODE_FORMS = [
  multipart(`${part(`name=f; filename="u"; filename*=UTF-8''%C3%BC`, 'x')}--b--`),
  multipart(`${part('name="f%0a"; filename=""\r\nContent-Transfer-Encoding: base64', 'aGk=')}--b--`),
  multipart(`${part('name="a"\r\nX-Other: 1; filename="no"', 'x')}--b--`.replaceAll('--b', '--b;c'), '"b;c"'),
  ['application/x-www-form-urlencoded', 'a=%EF%BB%BF1&a=%ff+b&=&c'],
]

export const readingForms = (forms: string[][]): string => `Promise.all(${JSON.stringify(forms)}.map(([type, body]) =>
  new Response(body, { headers: { 'content-type': type } }).formData().then((form) => Promise.all([...form].map(async ([name, one]) =>
    typeof one === 'string' ? [name, one] : [name, one.name, one.type, [...(await one.bytes())]])), () => 'refused')))`

export const USING_KV = `(async ({ KV }) => {
  const failure = (call) => call.then(() => 'done', () => 'refused'), names = ({ keys, list_complete }) => [keys, list_complete]
  await KV.put('post:ü', '{"a":1}', { metadata: { by: 'ann' } })
  await KV.put('post:a', Uint8Array.of(0, 255))
  await KV.put('post:b', new Response('streamed').body, { metadata: 1 })
  await KV.put('post:b', '')
  await KV.put('other', 'x', { expirationTtl: 60 })
  const { value, metadata } = await KV.getWithMetadata('post:ü', 'json'), first = await KV.list({ prefix: 'post:', limit: 2 })
  const seen = [value, metadata, [...new Uint8Array(await KV.get('post:a', { type: 'arrayBuffer' }))], await KV.get('post:b'),
    await new Response(await KV.get('other', 'stream')).text(), names(first), names(await KV.list({ prefix: 'post:', cursor: first.cursor }))]
  await KV.delete('other')
  return [...seen, await KV.get('other'), (await KV.list()).keys.length, await failure(KV.get('')), await failure(KV.put('a', {}))]
})(env)`

export const PRICE = '{"price":350}'
export const CODED = { gzip: gzipSync(PRICE), br: brotliCompressSync(PRICE) }

export const answering = (expression: string, imports = ''): string =>
  `${imports}\nexport default { fetch: async (request, env) => Response.json(await ${expression}) }`
