import type { showValidators } from '../../../../../../mesh/chain/routes.ts'
import type { showId } from '../../../../../../ops/status/routes.ts'
import { get } from '../../api.ts'

/** The cells of the other operators. */
export async function listOtherCells(signal: AbortSignal): Promise<string[]> {
  const [self, { operators }] = await Promise.all([
    get<typeof showId>('/api/v1/id', {}, signal),
    get<typeof showValidators>('/api/v1/validators', {}, signal),
  ])
  return operators.map(({ cell }) => cell).filter((cell) => cell !== self.cell)
}
