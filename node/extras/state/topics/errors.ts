import { invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_TOPIC_SUBJECT: invalid('The subject or pattern is not valid.'),
  E_TOPIC_TOO_LARGE: invalid('The message is larger than 64 KiB.', 413),
  E_TOPIC_BUDGET: refused('This node publishes faster than the mesh allows; nothing was published.', 503),
  E_TOPIC_SLOW: refused('The subscriber read too slowly and was cut off.'),
  E_TOPIC_FULL: refused('The node has too many subscribers.', 503),
}
