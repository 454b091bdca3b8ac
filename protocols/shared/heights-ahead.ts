/**
 * Heights after the running one whose messages and blocks a validator keeps; transport and driver must agree on it. One that
 * the others did not need for a moment then finds what they said meanwhile. Else it would stand still until it asks, and so
 * would they when it is to propose.
 */
export const HEIGHTS_AHEAD = 4
