import { sha256 } from '@noble/hashes/sha2.js'

/** The build puts this in the place of `node:crypto` and of `protocols/shared/signature.ts`. SHA-256 alone is asked for. */
export const hash = (_name: string, bytes: Uint8Array): Uint8Array => sha256(bytes)
export { verifyStrict as verifyBytes } from '../../../../../consensus/light/strict.ts'
