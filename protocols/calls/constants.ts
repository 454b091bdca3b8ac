export const CALLS_PROTOCOL = '/kairos/calls/1.0.0'
/** The same protocol, for answers that count against the limits of the line. */
export const BULK_CALLS_PROTOCOL = '/kairos/bulk-calls/1.0.0'
