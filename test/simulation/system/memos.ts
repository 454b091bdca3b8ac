/** Remembers the results of costly pure functions, which every node would otherwise compute again. */
import { crc32 } from 'node:zlib'
import { replace } from './patch.ts'

function rememberWasmModules(): void {
  const modules = new Map<string, object>()
  const Module = new Proxy(WebAssembly.Module, {
    construct(Real, [source]) {
      const bytes = source instanceof ArrayBuffer ? new Uint8Array(source) : source
      const key = `${bytes.length} ${crc32(bytes)}`
      if (!modules.has(key)) modules.set(key, new Real(bytes))
      return modules.get(key)!
    },
  })
  replace(WebAssembly, { Module })
}

export function rememberCostlyResults(): void {
  rememberWasmModules()
}
