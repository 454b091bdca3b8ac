import { z } from 'zod'
import { nameSchema } from '../../../protocols/admission/index.ts'
import { Keys } from './keys.ts'
import { signal } from './section-signal.ts'
import { api, content, mesh, network, node, phase, pins, storage } from './sections-node.ts'
import { emissary, kairos, logging, master, memory, security, sync, witnessing } from './sections-source.ts'

const own = z.strictObject({
  name: nameSchema.default('kairos').describe('Human-readable name of this node.'),
  power: z
    .enum(['normal', 'low'])
    .default('normal')
    .describe('With low, a light node keeps two peers and wakes once a minute.'),
  footprint: z
    .enum(['normal', 'small'])
    .default('normal')
    .describe('With small, the node gives up speed to use less memory.'),
  node,
  kairos,
  master,
  emissary,
  sync,
  signal,
  phase,
  mesh,
  network,
  api,
  security,
  memory,
  witnessing,
  content,
  pins,
  storage,
  logging,
})

/** What a configuration may contain. `node-config.ts` makes the one that has the sections of all features. */
export interface Schema {
  /** Every object is strict: an unknown key is an error and is never ignored. */
  type: typeof own
  keys: Keys
}

/** @param sections - further sections by their names */
export function createSchema(sections: Readonly<Record<string, z.ZodType>>): Schema {
  const type = own.extend(sections) as unknown as typeof own
  return { type, keys: new Keys(type.shape) }
}

/** A checked configuration: every default filled in. */
export type Config = z.output<typeof own>

/** The same, as people may write it. */
export type ConfigInput = z.input<typeof own>
