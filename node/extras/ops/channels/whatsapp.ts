// What WhatsApp's Cloud API needs beyond the other kinds of channel.
import type { IncomingMessage } from 'node:http'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'

const MAX_ERROR_BYTES = 16_384
/** Outages, rate limits and an expired token. They can come with the status 400, but are not the message's fault. */
const PASSING_CODES = new Set([1, 2, 4, 190, 80_007, 130_429, 131_000, 131_016, 131_048, 131_056, 131_057, 133_004])

/** Webhooks name a person by the digits of the number alone. */
export const digitsOf = (number: string): string => number.replace(/\D/g, '')

/** Reads the number of an error. Nothing else of the answer is kept. */
export async function errorOf(response: IncomingMessage): Promise<{ code: number; isPassing: boolean } | undefined> {
  try {
    const { code } = JSON.parse((await readUpTo(response, MAX_ERROR_BYTES)).toString()).error
    return Number.isSafeInteger(code) ? { code, isPassing: PASSING_CODES.has(code) } : undefined
  } catch {
    return undefined
  }
}
