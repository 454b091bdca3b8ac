import { decodeWithin } from './read.ts'

const STATE = { maxBytes: 1_048_576, maxItems: 65_536 }

/**
 * Reads the mesh's trusting period, in ms. The state must be that of a verified epoch (`epoch.content.state`), and the
 * period is then the one for later files that start at that epoch.
 *
 * @returns undefined without a state that names one
 */
export function trustingMsIn(state: Uint8Array | null | undefined): number | undefined {
  try {
    const fields = state && decodeWithin('the state', state, STATE)
    const policy: unknown = fields instanceof Map && fields.get('policy')
    const trustingMs: unknown = policy instanceof Map && policy.get('trustingMs')
    return typeof trustingMs === 'number' ? trustingMs : undefined
  } catch {
    return undefined
  }
}
