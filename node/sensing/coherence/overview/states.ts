/** The one verdict about a node. It has a file of its own, because every command loads the declarations of the queries. */
export const SYNC_STATES = ['in-step', 'out-of-step', 'warming', 'unknown', 'silent', 'none'] as const
