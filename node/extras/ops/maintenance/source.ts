import { z } from 'zod'
import type { ValidatorsDocument } from '../../../mesh/chain/index.ts'
import type { CellMemberRow } from '../../../mesh/cell/index.ts'
import type { PinDocument, PinStatusDocument } from '../../../files/pins/index.ts'

export type Member = Pick<CellMemberRow, 'peerId' | 'name' | 'counts' | 'copies' | 'labels'> &
  Partial<Pick<CellMemberRow, 'status' | 'sleeps'>>

export type Powers = readonly { peerId: string; power: number }[]

export interface Chain extends ValidatorsDocument {
  /** What the own cell has agreed and the chain may not have yet. Only a full node knows this. */
  pending?: {
    /** The validator sets that the cell's attestations will bring about. */
    sets: Powers[]
    /** The log index of the cell's latest attestation, and that of the latest one on the chain. */
    attested: number
    landed: number
  }
}

interface PinPage {
  allocatedTo?: string
  after?: string
  limit: number
}

/** What the checks read. */
export interface Source {
  readonly self: { peerId: string; name: string; cell: string; role: string }
  readonly signal: AbortSignal
  now(): number
  /** A linearizable read. @throws {CodedError} E_NO_QUORUM */
  members(): Promise<Member[]>
  validators(): Promise<Chain>
  /** The members of the mesh that the node knows. */
  peers(): Promise<{ peerId: string; name: string; cell: string | null; role: string | null }[]>
  /** The peer's answer to `kairos query status`. It may throw or return anything. */
  status(peerId: string): Promise<unknown>
  pins(page: PinPage): Promise<{ pins: PinDocument[]; next: string | null }>
  pinStatuses(page: PinPage): Promise<{ statuses: PinStatusDocument[]; next: string | null }>
  label(peerId: string, key: string, value: string | null): Promise<unknown>
  /** Leaves a member out of what the cell attests to the chain before that epoch. */
  unlist(peerId: string, untilHeight: number): Promise<unknown>
}

/** A peer's text is shortened, so that it fits into a statement. */
const text = z.string().transform((given) => given.slice(0, 200))
const problem = z.object({ message: text }).nullable()

/** The part of a node's status that the checks need. */
export const statusSchema = z.object({
  version: z.string().max(64),
  uptimeSeconds: z.number().min(0).max(1e10),
  ready: z.boolean(),
  reasons: z.array(text),
  cells: z.array(z.object({ leader: text.nullable(), appliedIndex: z.number(), problem })),
  pins: z
    .object({
      agreed: z.number().nullable(),
      pinned: z.number(),
      underWay: z.number(),
      failed: z.number(),
      isChecking: z.literal(true).exactOptional(),
    })
    .nullable(),
  chain: z.object({ height: z.number(), problem }),
})
export type Status = z.output<typeof statusSchema>
