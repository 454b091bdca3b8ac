import { failed, invalid, io, type ErrorTable } from '../../base/host/error-kinds.ts'

/** Coherence and its input. */
export const ERRORS: ErrorTable = {
  E_SIGNAL_CONFIG: invalid('The keys of `signal` conflict with each other.'),
  E_TRANSDUCER_CONFIG: invalid('A value of a transducer is out of range.'),
  E_WINDOW_TOO_SHORT: invalid('The window holds too few independent samples for a decision.'),
  E_WINDOW_UNDER_CYCLE: invalid('Raw samples need a window of at least one cycle.'),
  E_QUANTISE_RANGE: invalid('A value outside [-1, 1] cannot be represented as Q1.30.'),
  E_KERNEL_LENGTH: invalid('An array is shorter than the length that was passed to a kernel.'),
  E_KERNEL_RANGE: invalid('A parameter of a kernel is out of range.'),
  E_KERNEL_ARRAY: invalid('An array was freed, belongs to other kernels, has the wrong type, or was passed twice.'),
  E_KERNEL_MEMORY: failed('There is no memory for the arrays of a kernel.', 507),
  E_INPUT_COLUMN: invalid('The recording has no such column, or has two with that name.'),
  E_MATRIX_SIZE: invalid('The matrix has too many columns, or its blocks are too long.'),
  E_INPUT_EMPTY: invalid('The recording has too few readings.'),
  E_INPUT_LINE: invalid('A line of the recording is too long.'),
  E_INPUT_NUMBER: invalid('A value in the recording is not a finite number, or is ambiguous.'),
  E_INPUT_SYNTAX: invalid(
    'A line of the recording has more fields than the header, has an unclosed quote, or is not JSON.',
  ),
  E_INPUT_TIME: invalid('A time in the recording goes backward, or is ambiguous.'),
  E_INPUT_UNREADABLE: io('The recording cannot be read.'),
}
