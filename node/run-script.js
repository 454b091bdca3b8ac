// Runs the bundled program with what V8 compiled when it ran before: a node from one script, and a command from its parts.
// Node's own compile cache is written before a module runs, so it lacks nearly every function.
import { createRequire, getCompileCacheDir } from 'node:module'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { areUnchanged, freshBundle, madeOf } from './fresh-bundle.js'

// An import would read all exports, and some of them load more of Node.
const {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} = process.getBuiltinModule('node:fs')
const { Script } = process.getBuiltinModule('node:vm')
const { crc32 } = process.getBuiltinModule('node:zlib')

const CHECKSUM_BYTES = 4
/** Each place that Kairos was installed in has a cache of 6 MB for its script, and one of about 1 MB for each verb. */
const MAX_CACHES = { script: 8, verb: 48 }
/** The other parts are those that `import()` asks for. */
const SHARED_PART = /^chunk-\w{8}\.js$/
const LONG_COMMAND_MS = 2000
const importUnbundled = (file) => import(file)

/** @param url - of what `bootstrap/build/bundle-script.js` has made */
export async function runScript(url) {
  const { script, saveCode } = compile(url)
  await script.runInThisContext()(createRequire(url), url.href, importUnbundled, saveCode)
}

/** By itself, so that no closure keeps the bytes of source and cache. */
function compile(url) {
  const source = readLarge(url)
  const [file, seed] = [cacheFile('script', url.href), crc32(source)]
  const cachedData = checked(readCache(file), seed)
  const script = new Script(source.toString('latin1'), { filename: url.href, cachedData })
  return { script, saveCode: script.cachedDataRejected === false ? undefined : saverOf(file, script, seed) }
}

const saverOf = (file, script, seed) => () => writeCache(file, () => [codeOf(script, seed)])

/** Loads what `bootstrap/build/bundle-commands.js` has made. A verb's cache has the code of all parts that it has used. */
export class Parts {
  #main
  #folder
  #file
  /** The cached code of each part, by its name. */
  #cached = new Map()
  #sources = new Map()
  #loaded = new Map()
  #unused = new Map()
  #isCheckOpen = false

  /** @param main - the URL of `main.js`, beside which the other parts lie */
  constructor(main, verb = '') {
    this.#main = main
    this.#folder = dirname(fileURLToPath(main))
    this.#file = cacheFile('verb', `${main.href} ${verb}`)
    try {
      const stored = readCache(this.#file)
      let at = stored.indexOf('\n') + 1
      for (const [name, size] of JSON.parse(stored.toString('latin1', 0, at)))
        this.#cached.set(name, stored.subarray(at, (at += size)))
      // The names of all other parts are hashes, on which `main.js` depends.
      if (checked(this.#cached.get('main.js'), crc32(this.#sourceOf('main.js'))) === undefined) this.#cached.clear()
    } catch {
      this.#cached.clear()
    }
  }

  /** To look at all sources of a checkout takes as long as a command. So a verb that ran before looks at those of its parts. */
  areFresh() {
    if (this.#cached.size === 0) return freshBundle() !== undefined
    this.#isCheckOpen = true
    return existsSync(madeOf) && this.#areFresh([...this.#cached.keys()])
  }

  /** Runs the program, and saves at its end what was compiled anew. */
  run() {
    process.once('exit', () => this.#save())
    setTimeout(() => this.#readUnused(), LONG_COMMAND_MS).unref()
    this.load('main.js')
  }

  /** @returns what the part exports */
  load(name) {
    if (this.#loaded.has(name)) return this.#loaded.get(name).module.exports
    if (this.#isCheckOpen && !this.#cached.has(name) && !this.#areFresh([name])) {
      this.#isCheckOpen = false
      process.stderr.write('This command ran without the latest changes to the sources. The next one will have them.\n')
    }
    const source = this.#sourceOf(name)
    const [seed, module] = [crc32(source), { exports: {} }]
    const filename = this.#main.href.replace(/[^/]*$/, name)
    const script = new Script(source.toString('latin1'), {
      filename,
      cachedData: checked(this.#cached.get(name), seed),
    })
    this.#loaded.set(name, { module, script, seed })
    this.#sources.delete(name)
    try {
      script.runInThisContext()(this.#require, this.#main.href, importUnbundled, module, (other) => this.load(other))
    } catch (error) {
      this.#loaded.delete(name)
      throw error
    }
    return module.exports
  }

  #require = (path) => {
    if (!path.startsWith('./')) return process.getBuiltinModule(path) ?? createRequire(this.#main)(path)
    const name = path.slice(2)
    return SHARED_PART.test(name) && !this.#loaded.has(name) ? this.#onFirstUse(name) : this.load(name)
  }

  /** @returns an object that inherits the part's exports, from the moment when one of them is read */
  #onFirstUse(name) {
    if (this.#unused.has(name)) return this.#unused.get(name)
    const get = (_, key) => Object.setPrototypeOf(standIn, this.load(name))[key]
    const standIn = Object.create(new Proxy({}, { get }))
    this.#unused.set(name, standIn)
    return standIn
  }

  /** An upgrade may replace the files under a command that runs for long. */
  #readUnused() {
    const names = new Set(this.#unused.keys())
    for (const name of names) {
      if (this.#loaded.has(name) || !existsSync(`${this.#folder}/${name}`)) continue
      for (const [other] of this.#sourceOf(name)
        .toString('latin1')
        .matchAll(/chunk-\w{8}\.js/g))
        names.add(other)
    }
  }

  #sourceOf(name) {
    if (!this.#sources.has(name)) this.#sources.set(name, readFileSync(`${this.#folder}/${name}`))
    return this.#sources.get(name)
  }

  #areFresh(names) {
    const timesIn = (source) => JSON.parse(source.toString('latin1', '//'.length, source.indexOf('\n')))
    try {
      return areUnchanged(Object.assign({}, ...names.map((name) => timesIn(this.#sourceOf(name)))))
    } catch {
      return false
    }
  }

  #save() {
    if ([...this.#loaded.values()].every(({ script }) => script.cachedDataRejected === false)) return
    writeCache(this.#file, () => {
      for (const [name, { script, seed }] of this.#loaded) this.#cached.set(name, codeOf(script, seed))
      const sizes = [...this.#cached].map(([name, code]) => [name, code.length])
      return [Buffer.from(`${JSON.stringify(sizes)}\n`), ...this.#cached.values()]
    })
  }
}

/** V8 trusts a cache, and compares only the length of the source. So the code ends in a checksum of both. */
function codeOf(script, seed) {
  const [code, checksum] = [script.createCachedData(), Buffer.alloc(CHECKSUM_BYTES)]
  checksum.writeUInt32BE(crc32(code, seed))
  return Buffer.concat([code, checksum])
}

/** @returns undefined when the code is missing, torn, or of another source */
function checked(stored, seed) {
  if (stored === undefined || stored.length < CHECKSUM_BYTES) return undefined
  const code = stored.subarray(0, -CHECKSUM_BYTES)
  return stored.readUInt32BE(code.length) === crc32(code, seed) ? code : undefined
}

function cacheFile(kind, key) {
  const folder = getCompileCacheDir()
  return folder && { kind, path: join(folder, `${kind}-${crc32(key).toString(16)}`) }
}

function readCache(file) {
  try {
    return readLarge(file.path)
  } catch {
    return undefined
  }
}

function writeCache(file, makePieces) {
  if (file === undefined) return
  try {
    writeFileSync(file.path, Buffer.concat(makePieces()), { mode: 0o600 })
    const caches = readdirSync(dirname(file.path))
      .filter((name) => name.startsWith(`${file.kind}-`))
      .map((name) => join(dirname(file.path), name))
      .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
    for (const oldest of caches.slice(MAX_CACHES[file.kind])) rmSync(oldest, { force: true })
  } catch {
    // A read-only or full disk only makes the next start slower.
  }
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
