import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { Usage } from '../system/meter.ts'

export interface Shape {
  cells: number
  /** Of each cell, the founder included. */
  fullNodes: number
  /** Of each cell. */
  lightNodes: number
  hasWitness?: boolean
}

export interface WholeOutcome {
  nodes: number
  /** The busiest node of each role, with rates per second of virtual time. */
  counts: Partial<Record<'validator' | 'member' | 'site', Usage>>
  /** The epochs that became final while the nodes were counted. */
  epochs: number
  /** The CID that each node has for one of those epochs. */
  heads: string[]
  /** The number of reports that the epoch counts. */
  reports: number
  /** The number of sites whose signal a validator compares. */
  comparedSites: number
  /** What a light node of each cell has read of a file that another light node pinned. */
  read: string[]
  /** The number of nodes that answered a validator's query to all. */
  answered: number
  /** A validator's query to all, with a condition that five nodes meet. The time is real, and all nodes share one thread. */
  selected: { rows: number; ms: number; bytes: number; unfilteredBytes: number }
  /** The number of sites whose journal the witness has signed. */
  witnessedSites?: number
}

export const PINNED_TEXT = 'pinned by a site\n'

/** Runs whole nodes with synthetic signals in one other process, on the simulated system. */
export async function runWholeMesh(shape: Shape): Promise<WholeOutcome> {
  const main = fileURLToPath(new URL('main.ts', import.meta.url))
  const args = ['--max-old-space-size=4096', main, JSON.stringify(shape)]
  const running = promisify(execFile)(process.execPath, args)
  running.child.stderr?.pipe(process.stderr)
  return JSON.parse((await running).stdout) as WholeOutcome
}
