// The decoders of text and the streams of zlib that one instance has open.
import type { Transform } from 'node:stream'
import { finished } from 'node:stream/promises'
import * as zlib from 'node:zlib'
import type { JSValueHandle, QuickJS } from 'quickjs-wasi'

/** What zlib and ICU allocate at most for one stream. */
const [ZLIB_BYTES, DECODER_BYTES] = [320 * 1024, 4096]
/** zlib expands its input at most about a thousand times. */
export const PIECE_BYTES = { compress: 262_144, decompress: 16_384 }
const FORMATS = {
  gzip: { compress: zlib.createGzip, decompress: zlib.createGunzip },
  deflate: { compress: zlib.createDeflate, decompress: zlib.createInflate },
  'deflate-raw': { compress: zlib.createDeflateRaw, decompress: zlib.createInflateRaw },
}
/** The byte of a gzip header that names the operating system, and the value for Unix. */
const [SYSTEM_AT, UNIX] = [9, 3]

type Direction = keyof typeof PIECE_BYTES
type Decoder = InstanceType<typeof TextDecoder>

interface Zip {
  stream: Transform & zlib.Zlib
  direction: Direction
  output: Buffer[]
  givenBytes: number
  needsHeader: boolean
}

export class Codecs {
  readonly #vm: QuickJS
  /** The ballast lies in the script's memory, so that the memory of the host counts towards the script's limit. */
  readonly #open = new Map<number, { ballast: JSValueHandle; decoder?: Decoder; zip?: Zip }>()
  #lastId = 0

  constructor(vm: QuickJS) {
    this.#vm = vm
  }

  readonly calls = {
    encodingOf: (label: string) => new TextDecoder(label).encoding,
    openDecoder: (label: string, options: object) =>
      this.#add(DECODER_BYTES, { decoder: new TextDecoder(label, options) }),
    decode: (id: number, bytes: Uint8Array, stream: boolean) => this.#open.get(id)!.decoder!.decode(bytes, { stream }),
    openZip: (format: keyof typeof FORMATS, direction: Direction) => {
      if (!Object.hasOwn(FORMATS, format))
        throw new TypeError(`the format "${format}" is not supported; use gzip, deflate or deflate-raw`)
      const [stream, output] = [FORMATS[format][direction](), [] as Buffer[]]
      stream.on('data', (chunk: Buffer) => output.push(chunk)).on('error', () => {})
      const needsHeader = format === 'gzip' && direction === 'compress'
      return this.#add(ZLIB_BYTES, { zip: { stream, direction, output, givenBytes: 0, needsHeader } })
    },
    close: (id: number) => {
      const entry = this.#open.get(id)
      this.#open.delete(id)
      entry?.ballast.dispose()
      entry?.zip?.stream.destroy()
    },
  }

  /** Passes a piece to zlib, or ends the input, and returns what has come out. */
  readonly convert = async (id: number, bytes: Uint8Array | undefined): Promise<Uint8Array> => {
    const zip = this.#open.get(id)!.zip!
    const { stream } = zip
    if (bytes !== undefined && !(bytes.length <= PIECE_BYTES[zip.direction]))
      throw new RangeError('the piece is too long')
    try {
      await (bytes === undefined ? finished(stream.end()) : written(stream, bytes))
    } catch (cause) {
      throw new TypeError(`the compressed data is invalid: ${(cause as Error).message}`, { cause })
    }
    // The stream may still hold output that it has not yet announced.
    while (stream.read() !== null);
    const output = Buffer.concat(zip.output.splice(0))
    if (stream.bytesWritten < (zip.givenBytes += bytes?.length ?? 0))
      throw new TypeError('other data follows the compressed data')
    if (zip.needsHeader && output.length > SYSTEM_AT) [output[SYSTEM_AT], zip.needsHeader] = [UNIX, false]
    return output
  }

  #add(bytes: number, codec: { decoder: Decoder } | { zip: Zip }): number {
    const ballast = this.#vm.newArrayBuffer(new Uint8Array(bytes))
    if (!ballast.isArrayBuffer) throw new RangeError('out of memory')
    this.#open.set(++this.#lastId, { ...codec, ballast })
    return this.#lastId
  }
}

/** zlib does not call back after invalid input. */
function written(stream: Transform, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    stream.once('error', reject).write(bytes, (error) => {
      stream.off('error', reject)
      return error ? reject(error) : resolve()
    })
  })
}
