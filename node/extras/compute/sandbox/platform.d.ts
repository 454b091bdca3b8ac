// The parts of WebAssembly that the sandbox uses. Node's types do not declare them.
declare namespace WebAssembly {
  const Module: new (bytes: Uint8Array) => Module
  const Instance: new (module: Module, imports: object) => { exports: Record<string, unknown> }
  function validate(bytes: Uint8Array): boolean
}
