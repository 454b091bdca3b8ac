import { Buffer } from 'buffer'

/** The package lacks the encoding base64url. Its decoder of base64 reads that alphabet already. */
const { from } = Buffer as { from(...given: unknown[]): Buffer }
const { toString } = Buffer.prototype as Buffer
Object.assign(Buffer, {
  from: (value: unknown, second?: unknown, third?: unknown) =>
    from(value, second === 'base64url' ? 'base64' : second, third),
})
Object.assign(Buffer.prototype, {
  toString(this: Buffer, encoding?: BufferEncoding, start?: number, end?: number): string {
    if (encoding !== 'base64url') return toString.call(this, encoding, start, end)
    return toString.call(this, 'base64', start, end).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
  },
})

/** Node's methods take any Uint8Array, and those of the package take only a Buffer. */
for (const name of ['equals', 'compare', 'copy', 'indexOf', 'lastIndexOf'] as const) {
  const method = Buffer.prototype[name] as (...given: unknown[]) => unknown
  Buffer.prototype[name] = function (this: Buffer, first: unknown, ...rest: unknown[]): unknown {
    const isBytes = first instanceof Uint8Array
    return method.call(this, isBytes ? from(first.buffer, first.byteOffset, first.byteLength) : first, ...rest)
  }
}

export { Buffer }
