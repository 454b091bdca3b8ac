import { config } from 'zod'

/**
 * This must run before any schema is created, or zod would try to compile it, which the content security policy
 * forbids.
 */
config({ jitless: true })
