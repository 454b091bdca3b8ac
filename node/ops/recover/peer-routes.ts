import { z } from 'zod'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const readRequest = definePeerRoute({
  name: 'recover/request',
  from: 'mesh',
  need: 'everybody',
  // A restored cell with a new key is limited until the operators have voted. The caller checks the answer against the words.
  needToAnswer: 'everybody',
  isRepeatable: true,
  summary: 'Returns the line of the recovery that this cell asks the other operators for, if it asks for one.',
  params: z.strictObject({}),
  answers: { document: z.string().max(8192).nullable() },
})
