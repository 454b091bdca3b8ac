import type * as Cedar from '@cedar-policy/cedar-wasm/nodejs'
import Module from 'node:module'

let library: typeof Cedar | undefined

/** Loads Cedar on first use. It is synchronous, so that no call is decided while an agreed policy is still loading. */
export function cedar(): typeof Cedar {
  return (library ??= Module.createRequire(import.meta.url)('@cedar-policy/cedar-wasm/nodejs') as typeof Cedar)
}
