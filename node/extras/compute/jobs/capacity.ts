import { availableParallelism } from 'node:os'
import { programMemory } from '../../../base/host/memory.ts'
import { Sandbox } from '../sandbox/index.ts'
import type { JobsConfig } from './config.ts'
import { DEFAULTS, MIB } from './spec.ts'

/** How many jobs this node takes at once, and how large one may be, within the memory that the node leaves to them. */
export function capacityOf(config: JobsConfig): { slots: number; memoryBytes: number } {
  const { totalBytes } = programMemory()
  const fitting = Math.floor(totalBytes / Sandbox.bytesFor(DEFAULTS))
  const leftMib = Math.floor((totalBytes - Sandbox.bytesFor({ ...DEFAULTS, memoryBytes: 0 })) / MIB)
  const { enabled, slots = Math.max(1, Math.min(8, availableParallelism() - 1, fitting)), max_memory_mib } = config
  return { slots: enabled ? slots : 0, memoryBytes: Math.max(1, Math.min(max_memory_mib, leftMib)) * MIB }
}
