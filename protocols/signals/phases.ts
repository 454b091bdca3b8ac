import { z } from 'zod'
import type { Protocol } from '../shared/call.ts'
import { defineCodec } from '../shared/codec.ts'
import { bytes } from '../shared/fields.ts'

export const MAX_PHASES = 128
/** A full node passes on what at most this many members of one cell have handed on. */
export const MAX_OFFERS = 3
export const MAX_OTHERS = 256
/** The tracks of packed phases are runs of equal slots. */
export const RUN_BYTES = 5

const share = z.number().min(0).max(1)
const shape = { omega: z.number().min(0).max(1e12), slotUs: z.int().min(1_000_000) }

/** One byte for each slot up to the slot `last`: 0 if it was lost, 1 if it had no rhythm, and else its phase. */
export const phases = z.object({
  last: z.int(),
  bytes: bytes(1, MAX_PHASES),
  tracks: bytes(0, RUN_BYTES * MAX_PHASES).exactOptional(),
})
export type Phases = z.output<typeof phases>

/** The site that stands for a cell of a large mesh. `share` is the part of the cell's sites that has not stalled. */
export const steadySite = z.object({ ...shape, share, phases })
export type SteadySite = z.output<typeof steadySite>

const request = z.object(shape)

/** Weights are shares of the whole mesh's weight. */
const others = z.object({
  ownWeight: share,
  others: z.array(z.object({ weight: share, offers: z.array(phases).max(MAX_OFFERS) })).max(MAX_OTHERS),
})
export type PackedOthers = z.output<typeof others>
export const othersCodec = defineCodec('phases of other sites', 65_536, others)

/** A site that does not hear the other sites asks a full node of its cell for their phases. */
export const PHASES: Protocol<z.output<typeof request>> = {
  id: '/kairos/phases/1.0.0',
  requests: defineCodec('request for phases', 256, request),
  brokenCode: 'E_PEER_UNREACHABLE',
}
