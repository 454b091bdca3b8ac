import type * as BiscuitModule from '@biscuit-auth/biscuit-wasm'
import { readFileSync } from 'node:fs'
import Module from 'node:module'
import { dirname, join } from 'node:path'

type Library = typeof BiscuitModule
/** Notes an object of the library, so that its memory is freed afterwards. */
type FreeLater = <T extends { free(): void }>(object: T) => T

/** The project's types describe only the asynchronous half of this API. */
declare const WebAssembly: {
  Module: { new (bytes: Uint8Array): object; imports(code: object): { module: string }[] }
  Instance: new (code: object, imports: object) => { exports: Record<string, unknown> }
}

interface Loaded {
  library: Library
  moveStack(bytes: number): number
}

/** The library can be instantiated only once, but a process may hold this file twice: as source and in a bundle. */
const LOADED = Symbol.for('kairos.biscuit')
const shared = globalThis as { [LOADED]?: Loaded }

/** Runs a function with the Biscuit library, which is loaded on first use. The library throws plain objects. */
export function withBiscuit<T>(work: (library: Library, own: FreeLater) => T): T {
  const { library, moveStack } = (shared[LOADED] ??= load())
  const stack = moveStack(0)
  const owned: { free(): void }[] = []
  try {
    return work(library, (object) => (owned.push(object), object))
  } finally {
    // A panic does not unwind the module's stack, which would run out after many of them.
    moveStack(stack - moveStack(0))
    for (const object of owned) object.free()
  }
}

/** The package's own entry point needs an experimental feature of Node, and its start function prints to stdout. */
function load(): Loaded {
  const folder = join(dirname(Module.findPackageJSON('@biscuit-auth/biscuit-wasm', import.meta.url)!), 'module')
  const loadFile = Module.createRequire(join(folder, 'biscuit.js'))
  const code = new WebAssembly.Module(readFileSync(join(folder, 'biscuit_bg.wasm')))
  const names = new Set(WebAssembly.Module.imports(code).map(({ module }) => module))
  const { exports } = new WebAssembly.Instance(code, Object.fromEntries([...names].map((one) => [one, loadFile(one)])))
  const library = loadFile('./biscuit_bg.js')
  library['__wbg_set_wasm'](exports)
  return { library, moveStack: exports['__wbindgen_add_to_stack_pointer'] as (bytes: number) => number }
}
