import { z } from 'zod'
import { failed } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { nothing } from '../../../base/http/shapes.ts'

export const MAX_CALLS = 64
export const MAX_CALL_CHARS = 147_456
/** A character takes up to three bytes. */
export const MAX_BATCH_CHARS = 1_048_576

/** This has a route of its own, so that a member with many open questions does not seem to be away. */
export const pingHost = definePeerRoute({
  name: 'agents/ping',
  from: 'full nodes of the cell',
  isRepeatable: true,
  summary: 'Says whether this member runs agents.',
  params: nothing,
  answers: { document: z.boolean() },
})

/**
 * Carries the calls of calls.ts and their results as JSON texts. Before a call that names an agent, the member passes a read
 * barrier and checks that it is the owner. E_AGENT_MOVED and E_NO_QUORUM mean that the call has changed nothing.
 */
export const callAgents = definePeerRoute({
  name: 'agents/calls',
  from: 'full nodes of the cell',
  maxBytes: 4_194_304,
  maxAnswerBytes: 4_194_304,
  atOnce: 224,
  // This is longer than any call may take.
  waitMs: 660_000,
  summary: 'Passes questions, events and other calls to this member’s agents, and answers each when it has finished.',
  params: z.strictObject({ calls: z.array(z.string().max(MAX_CALL_CHARS)).min(1).max(MAX_CALLS) }),
  answers: { rows: z.object({ at: z.int().min(0), result: z.union([z.string(), failed]) }) },
})
