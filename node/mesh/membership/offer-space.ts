// Whoever invites an operator or joins as one offers the others a modest space. The optional feature `hosting` serves the route.
import { z } from 'zod'
import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { humanSize } from '../../base/cli/text.ts'
import { defineRoute } from '../../base/http/route.ts'
import { count, nothing } from '../../base/http/shapes.ts'

export const offerSpace = defineRoute({
  method: 'POST',
  path: '/api/v1/hosting/offer',
  policy: 'admin',
  action: 'host.write',
  summary: 'Offers each other operator 1 GiB for copies, unless the owner has made or ended an offer before.',
  params: nothing,
  answers: { document: z.object({ spaceBytes: count.describe('The offer that applies now') }) },
})

export function offerText(spaceBytes: number): string {
  return `Each other operator may keep copies of up to ${humanSize(spaceBytes)} here; ${kairos('host rm mesh')} ends this offer.`
}

/**
 * If this fails, the first copy that is refused names the command that allows it.
 *
 * @returns the sentence that tells the owner, if there is an offer
 */
export async function makeOffer(io: Io): Promise<string[]> {
  const { spaceBytes } = await createClient(io)
    .ask(offerSpace, {})
    .catch(() => ({ spaceBytes: 0 }))
  return spaceBytes === 0 ? [] : [offerText(spaceBytes)]
}
