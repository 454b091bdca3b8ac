/** With this, glibc returns freed memory to the system. It reads the variable only when a process starts (workarounds.md). */
export const ALLOCATOR_ENV = {
  GLIBC_TUNABLES: 'glibc.malloc.arena_max=1:glibc.malloc.mmap_threshold=131072:glibc.malloc.trim_threshold=4194304',
}

/** The settings suit a node, but not the programs that it starts, such as a model engine. */
export function forgetAllocatorSettings(): void {
  if (process.env['GLIBC_TUNABLES'] === ALLOCATOR_ENV.GLIBC_TUNABLES) delete process.env['GLIBC_TUNABLES']
}
