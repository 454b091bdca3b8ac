import { z } from 'zod'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'

const KEY = '\u0000position'

const whole = z.int().min(0)
const position = defineCodec(
  'pinset index position',
  256,
  z.strictObject({
    /** The index has the changes of all entries up to this one. */
    applied: whole,
    /** The newest entry whose changes it may have. It is higher than `applied` while the cell replays its log. */
    highest: whole,
    /** The id of the cell's generation, in hex. */
    generation: z.string(),
    /** The number of pins in the index; absent if it is that of the state. */
    count: whole.exactOptional(),
    isBacklogWhole: z.boolean(),
  }),
)

/** How far the pinset index has followed the log. */
export type Position = ReturnType<typeof position.decode>

/** @returns undefined unless the index can continue from the state that the cell has loaded */
export async function readPosition(
  store: Sublevel,
  state: { applied: number; generation: string },
): Promise<Position | undefined> {
  const bytes = await store.get(KEY)
  const stored = bytes && position.decode(bytes)
  // A node with an empty state may be joining another cell.
  const fits = state.applied > 0 && stored?.generation === state.generation && stored.applied >= state.applied
  return fits ? stored : undefined
}

export function positionWrites(next: Position | undefined): Write[] {
  return [next === undefined ? { type: 'del', key: KEY } : { type: 'put', key: KEY, value: position.encode(next) }]
}
