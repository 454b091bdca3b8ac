// This has a file of its own, so that an idle node does not build the routes of a recovery.

/** The five words that stand for a request of another operator. */
export const REQUEST_WORDS = /^[a-z]{3,8}(?:-[a-z]{3,8}){4}$/
