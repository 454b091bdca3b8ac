/**
 * The parts of WebAssembly and buffers that both Node and browsers have, but TypeScript declares only with the whole
 * DOM.
 */
declare namespace WebAssembly {
  interface Memory {
    readonly buffer: ArrayBuffer
  }
  interface Module {
    readonly [Symbol.toStringTag]: 'WebAssembly.Module'
  }
  function validate(bytes: Uint8Array): boolean
  function compile(bytes: BufferSource): Promise<Module>
}

type BufferSource = ArrayBufferView<ArrayBuffer> | ArrayBuffer
