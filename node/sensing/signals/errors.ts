import { denied, invalid, refused, unreachable, type ErrorTable } from '../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_NO_SIGNAL: invalid('There is no signal with this name.', 404),
  E_SIGNAL_EXISTS: refused('This node already has a signal with this name.'),
  E_SIGNAL_LIMIT: refused('This node has reached its limit of signals.'),
  E_SIGNAL_INPUT: invalid('Some readings of a signal cannot be read. The others were kept.'),
  E_SIGNAL_TIME: refused('The node has crashed, and takes no readings until it knows mesh time again.', 503),
  E_SIGNAL_WATCHER: refused('A watcher did not read the changes of a signal quickly enough.'),
  E_SIGNAL_SERIAL: denied('Only the owner of a node can choose a serial port.'),
  E_SIGNAL_PMU: unreachable('The phasor measurement unit does not send its configuration.'),
  E_SIGNAL_STREAM: refused('A newer stream of samples has taken over the signal.'),
  E_SIGNAL_SECRET: denied('The secret belongs to another signal.'),
}
