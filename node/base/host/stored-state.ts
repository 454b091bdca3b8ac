import type { Sublevel } from '../storage/sublevel.ts'

/** Whether the part of the node's database with this name has an entry. Declarations of features may import this file. */
export async function hasStoredState(node: { store(name: string): Sublevel }, name: string): Promise<boolean> {
  for await (const _ of node.store(name).keys({ limit: 1 })) return true
  return false
}
