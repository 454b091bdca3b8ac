import { binaryen } from '../binaryen.ts'

/** Assembles a module from WebAssembly's text format. */
export function assemble(text: string): Uint8Array {
  const module = binaryen.parseText(text)
  const { SIMD128, RelaxedSIMD, TailCall, Atomics, MultiMemory } = binaryen.Features
  module.setFeatures(SIMD128 | RelaxedSIMD | TailCall | Atomics | MultiMemory)
  const bytes = module.emitBinary()
  module.dispose()
  return bytes
}

/** A WASI command with this body. `$print` writes the bytes from address 100 to stdout. */
export const command = (body: string, more = ''): Uint8Array =>
  assemble(`(module
    (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
    (import "wasi_snapshot_preview1" "path_open" (func $open (param i32 i32 i32 i32 i32 i64 i64 i32 i32) (result i32)))
    (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
    (memory (export "memory") 1)
    (func $print (param $length i32)
      (i32.store (i32.const 0) (i32.const 100))
      (i32.store (i32.const 4) (local.get $length))
      (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8))))
    ${more}
    (func $main (export "_start") ${body}))`)
