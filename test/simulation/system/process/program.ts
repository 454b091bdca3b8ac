/** Makes copies of the program's modules. They share their compiled code, but no variable. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import Module, { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { cachedDataVersionTag } from 'node:v8'
import { compileFunction, Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import { count, testerScope, unsimulated } from '../kernel.ts'
import { levelBinding } from '../level/binding.ts'
import { replace } from '../patch.ts'

/** It keeps the parsed policy in its own memory, so each copy needs its own. */
const CEDAR = '@cedar-policy/cedar-wasm/nodejs'
/** Biscuit can be instantiated only once, and keeps nothing between calls. */
const BISCUIT = Symbol.for('kairos.biscuit')
const realPid = process.pid

/** Runs `node/main.ts` in one copy of the modules. */
export type Main = () => Promise<void>

const compiled = new Map<string, Function>()

function compileOnce(filename: string, parameters: string[], adapt = (source: string) => source): Function {
  if (!compiled.has(filename))
    compiled.set(filename, compileFunction(adapt(readFileSync(filename, 'utf8')), parameters, { filename }))
  return compiled.get(filename)!
}

/** Node never frees an imported module, so the glue of a WebAssembly module runs as a function. */
async function importGlue(url: string): Promise<unknown> {
  if (!url.includes('?instance=')) unsimulated(`the import of ${url}`)
  return compileOnce(fileURLToPath(url), [], (source) => {
    const names = Array.from(source.matchAll(/^export (?:class|function|const) (\w+)/gm), ([, name]) => name)
    return `'use strict';${source.replace(/^export (\{.*)?/gm, '')}\nreturn { initSync, ${names.join()} }`
  })()
}

function createOwnRequire(from: string | URL): NodeJS.Require {
  const real = createRequire(from)
  const require = (name: string): unknown => {
    if (name === 'classic-level/binding.js') return levelBinding
    if (name === 'node:module') return ownModule
    // Libraries listen to it, and would stay in memory through their listeners.
    if (name === 'node:cluster' || name === 'cluster') return { isPrimary: true, isMaster: true, on() {} }
    // Node's loader may look at any real directory.
    if (name !== CEDAR) return testerScope.runInAsyncScope(() => real(name))
    const [file, exports] = [real.resolve(name), {}]
    compileOnce(file, ['exports', 'require', '__dirname'])(exports, real, dirname(file))
    return exports
  }
  return Object.assign(require, real)
}

const ownModule: object = replace(Object.create(Module), { createRequire: createOwnRequire, flushCompileCache() {} })

/** Libraries keep registries in `globalThis`. */
function createOwnGlobal(process: object): { runMain: Main } {
  return replace(Object.create(globalThis), {
    process,
    crypto,
    performance,
    navigator,
    gc() {},
    get [BISCUIT]() {
      return Reflect.get(globalThis, BISCUIT)
    },
    set [BISCUIT](loaded: unknown) {
      Reflect.set(globalThis, BISCUIT, loaded)
    },
  })
}

export class Program {
  /** Copies that have only been clients of a running node. Loading another would cost more than most commands. */
  readonly idleClients: Main[] = []
  readonly #file: string
  readonly #cacheFile: string
  readonly #script: Script
  readonly #checksum: number
  /** The numbers of copies that this run has loaded, and the run that saved the code cache. */
  readonly #copies = { loaded: 0, cached: 0 }
  readonly #sharesModules: boolean
  /** Copies that come from one function also share what V8 has learned and optimised. */
  readonly #factory: Function
  #shared: Promise<Main> | undefined

  constructor(file: string, sharesModules: boolean) {
    this.#sharesModules = sharesModules
    const source = readFileSync(file)
    this.#file = file
    this.#cacheFile = `${file}.${cachedDataVersionTag()}.cache`
    this.#checksum = crc32(source)
    const cachedData = this.#readCodeCache()
    const code = `(process, globalThis, global, Reflect) => ${source.toString('latin1')}`
    this.#script = new Script(code, { filename: file, cachedData })
    this.#factory = this.#script.runInThisContext()
    if (this.#script.cachedDataRejected !== false) this.#copies.cached = 0
  }

  load(process: object): Promise<Main> {
    return this.#sharesModules ? (this.#shared ??= this.#loadCopy(process)) : this.#loadCopy(process)
  }

  async #loadCopy(process: object): Promise<Main> {
    count('copies of the program')
    this.#copies.loaded++
    const global = createOwnGlobal(process)
    // `reflect-metadata` adds its registry to this object.
    const ownReflect = replace({}, Reflect)
    Object.assign(global, { Reflect: ownReflect })
    const evaluate = this.#factory(process, global, global, ownReflect)
    await evaluate(createOwnRequire(this.#file), pathToFileURL(this.#file).href, importGlue)
    return global.runMain
  }

  /** Saves what V8 has compiled. That takes a while, so only a much larger run replaces the cache of an earlier one. */
  saveCodeCache(): void {
    if (this.#copies.loaded <= 2 * this.#copies.cached) return
    const [unfinished, trailer] = [`${this.#cacheFile}.${realPid}`, Buffer.alloc(8)]
    trailer.writeUInt32BE(this.#checksum)
    trailer.writeUInt32BE(this.#copies.loaded, 4)
    writeFileSync(unfinished, Buffer.concat([this.#script.createCachedData(), trailer]))
    renameSync(unfinished, this.#cacheFile)
  }

  /** V8 compares only the length of the source, so the cache also has its checksum. */
  #readCodeCache(): Buffer | undefined {
    try {
      const stored = readFileSync(this.#cacheFile)
      this.#copies.cached = stored.readUInt32BE(stored.length - 4)
      return stored.readUInt32BE(stored.length - 8) === this.#checksum ? stored.subarray(0, -8) : undefined
    } catch {
      return undefined
    }
  }
}
