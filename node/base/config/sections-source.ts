import { z } from 'zod'

/**
 * The sections that the source document has (its Appendix D, under `becomingone:`); they load
 * unchanged. The sections of ours are in `sections-node.ts`.
 */

export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'silent'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]

/** Any case is accepted (`INFO`), the lower case comes out. */
const logLevel = z
  .string()
  .toLowerCase()
  .pipe(z.enum(LOG_LEVELS))
  .default('info')
  .meta({ description: 'Lowest level that is logged; case-insensitive.', enum: [...LOG_LEVELS] })

const flag = (initial: boolean, description: string) => z.boolean().default(initial).describe(description)
const positive = (initial: number, description: string) => z.number().positive().default(initial).describe(description)
/** Marks a key of the source document that loads but that nothing reads. `config set` refuses it. */
const idle = <T extends z.ZodType>(schema: T): T => schema.meta({ ...schema.meta(), idle: true })
const port = z.number().int().min(1).max(65_535)

export const kairos = z
  .strictObject({
    tau_scale: positive(1, 'Seconds in one unit of tau_max and witness_interval.'),
    coherence_threshold: z
      .number()
      .gt(0)
      .lt(1)
      .default(0.95)
      .describe('I_c: a transducer becomes phase-locked at |T|² ≥ this and is released below 0.90/0.95 of it.'),
    omega: positive(2, 'ω, angular frequency of the reference oscillator, rad/s of signal time.'),
  })
  .prefault({})
  .describe('The coherence operator.')

function transducer(tauMax: number, witnessInterval: number, description: string) {
  return z
    .strictObject({
      enabled: flag(
        true,
        'Whether this transducer runs, if the role has it. A full node needs both to count in the mesh, and a light node counts with its Emissary.',
      ),
      tau_max: positive(
        tauMax,
        'A perfectly coherent input becomes phase-locked after this long; tau = tau_max / 3.676138347. A signal with --chain has its own windows.',
      ),
      witness_interval: positive(
        witnessInterval,
        'Interval between this transducer’s values in the journal, which records values every 10 s.',
      ),
    })
    .prefault({})
    .describe(description)
}

export const master = transducer(3600, 0.1, 'The slow transducer (full nodes).')
export const emissary = transducer(1, 0.01, 'The fast transducer (full and light nodes).')

export const sync = z
  .strictObject({
    phase_threshold: positive(0.1, 'T_sync becomes phase-locked only while ||T_master| − |T_emissary|| is below this.'),
    mesh_enabled: flag(true, 'Whether the node dials mesh.peers.'),
    mesh: z
      .strictObject({
        peers: z
          .array(z.strictObject({ host: z.string().min(1), port }))
          .default([])
          .describe('Peers to dial at start by host and port, besides network.bootstrap.'),
      })
      .prefault({})
      .describe('How the node first finds the mesh.'),
  })
  .prefault({})
  .describe('The sync layer and the peers it starts from.')

export const memory = z
  .strictObject({
    temporal_signatures: flag(true, 'Sign the head of the journal with each phase report.'),
    coherence_history: flag(true, 'Record coherence values in the journal.'),
    witness_logs: flag(true, 'Record the heads of other journals.'),
    storage: z
      .strictObject({
        type: z.literal('temporal').default('temporal').describe('The type of memory store; only one exists.'),
        path: z
          .string()
          .min(1)
          .exactOptional()
          .describe('Directory of the journal; by default `memory` in the node’s directory.'),
      })
      .prefault({})
      .describe('Where the journal is stored.'),
  })
  .prefault({})
  .describe('What the node records in its journal.')

export const WITNESS_LAYERS = ['micro', 'meso', 'macro', 'meta'] as const

export const witnessing = z
  .strictObject({
    enabled: flag(true, 'Whether the node records events in its journal.'),
    layers: z
      .array(z.enum(WITNESS_LAYERS))
      .default([...WITNESS_LAYERS])
      .describe(
        'What is recorded: calls that change something (micro), coherence (meso), events (macro) and other journals (meta).',
      ),
  })
  .prefault({})
  .describe('The witness log.')

export const security = z
  .strictObject({
    intrinsic: idle(
      flag(true, 'A phase lock needs coherence; kept from the source document, which knows no other value.'),
    ),
    transport: z
      .enum(['noise', 'tls'])
      .default('noise')
      .describe('The encryption protocol of connections between peers.'),
    node_auth: z
      .literal('mutual_tls')
      .default('mutual_tls')
      .describe('Both sides authenticate with their keys, under both noise and tls.'),
  })
  .prefault({})
  .describe('Connections between nodes.')

export const logging = z
  .strictObject({
    level: logLevel,
    format: z
      .enum(['structured', 'text'])
      .default('structured')
      .describe('structured = JSON lines. Unless this is set, a terminal gets short lines for people.'),
    witness_logs: flag(true, 'Whether journal entries are also logged, at level debug.'),
  })
  .prefault({})
  .describe('The log on stderr.')
