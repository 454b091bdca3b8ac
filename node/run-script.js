// Runs the program as one script, with what V8 compiled when a node ran before. Node's own compile cache is written before
// a module runs, so it lacks nearly every function.
import { createRequire, getCompileCacheDir } from 'node:module'
import { dirname, join } from 'node:path'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'

// An import would also load Node's file streams and watchers.
const { closeSync, fstatSync, openSync, readdirSync, readSync, rmSync, statSync, writeFileSync } =
  process.getBuiltinModule('node:fs')

const CHECKSUM_BYTES = 4
/** Each place that Kairos was installed in has a cache, of 6 MB. */
const MAX_CACHES = 8

/** @param url - of what `bootstrap/build/bundle-script.js` has made */
export async function runScript(url) {
  const { script, cache } = compile(url)
  const saveCode = script.cachedDataRejected === false ? undefined : () => cache?.write(script)
  await script.runInThisContext()(createRequire(url), url.href, (file) => import(file), saveCode)
}

/** By itself, so that no closure keeps the bytes of source and cache. */
function compile(url) {
  const source = readLarge(url)
  const folder = getCompileCacheDir()
  const cache = folder && new CodeCache(join(folder, `script-${crc32(url.href).toString(16)}`), source)
  return { cache, script: new Script(source.toString('latin1'), { filename: url.href, cachedData: cache?.read() }) }
}

/** Into a resizable buffer, which is not from `malloc`: glibc would keep 10 MB of free memory after it freed one so large. */
function readLarge(file) {
  const handle = openSync(file)
  try {
    const { size } = fstatSync(handle)
    const bytes = Buffer.from(new ArrayBuffer(size, { maxByteLength: size }), 0, size)
    let [at, read] = [0, size]
    while (at < size && read > 0) at += read = readSync(handle, bytes, at, size - at, at)
    return bytes
  } finally {
    closeSync(handle)
  }
}

/** V8 trusts a cache, and compares only the length of the source. So it ends in a checksum of both. */
class CodeCache {
  #file
  #seed

  constructor(file, source) {
    this.#file = file
    this.#seed = crc32(source)
  }

  /** @returns undefined when it is missing, torn, or of another source */
  read() {
    try {
      const stored = readLarge(this.#file)
      const code = stored.subarray(0, -CHECKSUM_BYTES)
      return stored.readUInt32BE(code.length) === crc32(code, this.#seed) ? code : undefined
    } catch {
      return undefined
    }
  }

  write(script) {
    const [code, checksum] = [script.createCachedData(), Buffer.alloc(CHECKSUM_BYTES)]
    checksum.writeUInt32BE(crc32(code, this.#seed))
    try {
      writeFileSync(this.#file, Buffer.concat([code, checksum]), { mode: 0o600 })
      removeOldest(dirname(this.#file))
    } catch {
      // A read-only or full disk only makes the next start slower.
    }
  }
}

function removeOldest(folder) {
  const caches = readdirSync(folder)
    .filter((name) => /^script-[\da-f]+$/.test(name))
    .map((name) => join(folder, name))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
  for (const file of caches.slice(MAX_CACHES)) rmSync(file, { force: true })
}
