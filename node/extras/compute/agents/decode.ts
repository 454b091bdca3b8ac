// Decodes the compressed answers of `fetch`.
import { pipeline, Readable, type Transform } from 'node:stream'
import * as zlib from 'node:zlib'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Fetched } from './fetch.ts'

const MAX_DECODED_BYTES = 16 * 2 ** 20
const MAX_CODINGS = 5
const chunkSize = 65_536
const gunzip = (): Transform => zlib.createGunzip({ chunkSize })

/** Each gets the first byte, because some servers send `deflate` without its zlib header. */
const DECODERS = new Map<string, (first: number) => Transform>([
  ['gzip', gunzip],
  ['x-gzip', gunzip],
  [
    'deflate',
    (first) => ((first & 15) === 8 ? zlib.createInflate({ chunkSize }) : zlib.createInflateRaw({ chunkSize })),
  ],
  ['br', () => zlib.createBrotliDecompress({ chunkSize })],
  // The window of 8 MiB is that of RFC 9659.
  ['zstd', () => zlib.createZstdDecompress({ chunkSize, params: { [zlib.constants.ZSTD_d_windowLogMax]: 23 } })],
])

async function* decode(source: AsyncIterable<Buffer>, coding: string): AsyncGenerator<Buffer> {
  const rest = source[Symbol.asyncIterator]()
  const first = await rest.next()
  if (first.done === true) return
  const decoder = DECODERS.get(coding)!(first.value[0]!)
  decoder.write(first.value)
  pipeline(Readable.from({ [Symbol.asyncIterator]: () => rest }, { highWaterMark: 1 }), decoder, () => undefined)
  let size = 0
  try {
    for await (const chunk of decoder as AsyncIterable<Buffer>) {
      if ((size += chunk.length) > MAX_DECODED_BYTES) throw new RangeError('it is larger than 16 MiB')
      yield chunk
    }
  } catch (cause) {
    throw new CodedError('E_FETCH_FAILED', `the answer cannot be decoded from ${coding}: ${messageOf(cause)}`)
  }
}

/** The headers of the coding go with it, so a script can pass the answer on. An unknown coding leaves all as it is. */
export function decoded({ headers, body }: Fetched): Pick<Fetched, 'headers'> & { body: AsyncIterable<Buffer> } {
  const named = (body.headers['content-encoding'] ?? '').toLowerCase().split(/\s*,\s*/)
  const codings = named.filter((one) => one !== '' && one !== 'identity')
  if (codings.length === 0 || codings.length > MAX_CODINGS || !codings.every((one) => DECODERS.has(one)))
    return { headers, body }
  return {
    headers: headers.filter(([name]) => !/^content-(encoding|length)$/.test(name)),
    body: codings.reduceRight<AsyncIterable<Buffer>>(decode, body),
  }
}
