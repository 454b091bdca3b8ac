import { invalid, refused, unreachable, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_CHANNEL: invalid('There is no channel with this name.', 404),
  E_CHANNEL_EXISTS: refused('A channel with this name already exists.'),
  E_CHANNEL_CHANGED: refused('Another node has changed the channel at the same moment. Try again.'),
  E_CHANNEL_LIMIT: refused('The limit of channels, or of queued messages, has been reached.'),
  E_CHANNEL_FAILED: unreachable('The receiver of a channel did not accept a message.'),
}
