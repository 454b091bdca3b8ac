/** Brings the work of Node's other threads into the order of events. */
import crypto from 'node:crypto'
import zlib from 'node:zlib'
import { later, outside } from './kernel.ts'
import { forbid, replace, wrap, type AnyFunction } from './patch.ts'

const THREAD_MS = 0.1
const CODECS = ['deflate', 'inflate', 'deflateRaw', 'inflateRaw', 'gzip', 'gunzip', 'unzip'].concat(
  ['brotli', 'zstd'].flatMap((name) => [`${name}Compress`, `${name}Decompress`]),
)

function callBackLater(work: AnyFunction, args: any[]): void {
  const callback = args.pop()
  void later(THREAD_MS, 'thread', () => work(...args)).then((value) => callback(null, value), callback)
}

function useSynchronousForms(module: any, names: string[]): void {
  for (const name of names) wrap(module, name, (_, args) => callBackLater(module[`${name}Sync`], args))
}

export function simulateThreadPool(): void {
  for (const name of ['sign', 'verify'])
    wrap(crypto, name, (real, args) => (typeof args.at(-1) === 'function' ? callBackLater(real, args) : real(...args)))
  useSynchronousForms(crypto, ['scrypt', 'pbkdf2', 'hkdf'])
  useSynchronousForms(zlib, CODECS)
  const streams = Object.keys(zlib).filter((name) => name.startsWith('create'))
  forbid(zlib, 'zlib', streams)
  for (const name of Object.keys(Object.getPrototypeOf(crypto.subtle)))
    wrap(crypto.subtle, name, (real, args) => {
      // Web Crypto copies its input at the call, so the caller may use the buffer again.
      const copies = args.map((arg) => (arg instanceof Uint8Array ? new Uint8Array(arg) : arg))
      return outside(THREAD_MS, `subtle ${name}`, () => real(...copies))
    })
  const wasm = WebAssembly as any
  replace(wasm, { compile: (bytes: Uint8Array) => later(THREAD_MS, 'thread', () => new wasm.Module(bytes)) })
  wrap(wasm, 'instantiate', (real, args) => outside(THREAD_MS, 'wasm', () => real(...args)))
}
