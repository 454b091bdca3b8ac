/** Remembers the results of costly pure functions, which every node would otherwise compute again. */
import crypto from 'node:crypto'
import { crc32 } from 'node:zlib'
import { currentTask } from './kernel.ts'
import { replace, wrap } from './patch.ts'

const MAX_VERDICTS = 20_000

/** Every node checks the same Ed25519 signatures of votes, reports and certificates. */
function rememberVerdicts(): void {
  const verdicts = new Map<string, boolean>()
  const keyTexts = new WeakMap<crypto.KeyObject, string>()
  wrap(crypto, 'verify', (real, args) => {
    const [hash, data, key, signature] = args
    currentTask().machine.meter.counts.checks++
    if (hash || key.asymmetricKeyType !== 'ed25519') return real(...args)
    if (!keyTexts.has(key)) keyTexts.set(key, key.export({ format: 'jwk' }).x)
    const question =
      keyTexts.get(key) + crypto.hash('sha256', data, 'base64') + Buffer.from(signature).toString('base64')
    if (verdicts.size >= MAX_VERDICTS) verdicts.clear()
    if (!verdicts.has(question)) verdicts.set(question, real(...args))
    return verdicts.get(question)
  })
}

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
  rememberVerdicts()
  rememberWasmModules()
}
