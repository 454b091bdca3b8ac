import { invalid, refused, unreachable, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_CHANNEL: invalid('There is no channel with this name.', 404),
  E_CHANNEL_EXISTS: refused('A channel with this name already exists.'),
  E_CHANNEL_CHANGED: refused('Another node has changed the channel at the same moment. Try again.'),
  E_CHANNEL_LIMIT: refused('There are as many channels, or as many queued messages, as there can be.'),
  E_CHANNEL_FAILED: unreachable('The receiver of a channel did not accept a message.'),
}
