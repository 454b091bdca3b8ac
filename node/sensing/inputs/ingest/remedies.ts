// These parts of hints speak of a node's configuration. A command that reads a file puts its own flags in their place.
export const SKIP_BAD = 'set on_bad_sample to invalid'
export const GIVE_RATE = 'give the rate in place of the times'
