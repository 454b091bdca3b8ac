import { z } from 'zod'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const MAX_LOSSES = 32
export const MAX_LOSS_CHARS = 1024

const ofRemovers = { from: 'full nodes of the cell', needToAnswer: 'everybody', atOnce: 4, silenceMs: 15_000 } as const
const text = z.string().max(MAX_LOSS_CHARS)

export const handIn = definePeerRoute({
  ...ofRemovers,
  name: 'departures/hand-in',
  waitMs: 300_000,
  summary:
    'Hands in what only this node has, and lists the rest. For two minutes the node then acknowledges no readings.',
  params: z.strictObject({}),
  answers: { document: z.array(z.object({ message: text, remedy: text })).max(MAX_LOSSES) },
})

export const letOperatorGo = definePeerRoute({
  name: 'departures/operator',
  from: 'full nodes',
  isRepeatable: true,
  waitMs: 60_000,
  atOnce: 1,
  summary: 'Moves the removal of the caller’s operator, which has no vote, or votes for it.',
  params: z.strictObject({}),
  answers: { document: z.null() },
})

export const stay = definePeerRoute({
  ...ofRemovers,
  name: 'departures/stay',
  summary: 'Says that the caller does not remove this node after all, so it acknowledges readings again.',
  params: z.strictObject({}),
  answers: { document: z.null() },
})
