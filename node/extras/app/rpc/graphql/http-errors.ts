import { failure } from '../../../../base/http/answer.ts'
import { errorBody } from '../../../../base/host/errors.ts'
import { Reply } from '../../../../base/http/reply.ts'

/** Answers a request that was refused before its document was read, in the form that GraphQL clients expect. */
export function formatGraphqlError(error: unknown): Reply {
  const { status, headers } = failure(error)
  const { message, ...extensions } = errorBody(error).error
  return new Reply(status, headers, JSON.stringify({ errors: [{ message, extensions }] }))
}
