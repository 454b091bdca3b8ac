/**
 * The number of heights after the running one for which a validator keeps messages and blocks. The transport and the
 * driver must agree on it. A validator that briefly fell behind then has the messages that it missed. Otherwise it
 * would stall until it asked for them, and so would the others when it is the proposer.
 */
export const HEIGHTS_AHEAD = 4
