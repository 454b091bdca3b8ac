import { warning, type Finding } from '../../base/host/findings.ts'
import type { TokenRow } from './routes.ts'

const LONG_LIFETIME_MS = 30 * 86_400_000

/** A person replaces a token or certificate that lasts for months, so `doctor` warns in the last tenth of its lifetime. */
export function checkExpiry(rows: readonly TokenRow[], now: number): Finding[] {
  const valid = rows.filter(({ state }) => state === 'valid').toSorted((a, b) => a.expires.localeCompare(b.expires))
  const latest = new Map(valid.map((row) => [row.subject, row]))
  const ending = [...latest.values()].filter(({ created, expires, renewUntil }) => {
    const lifetimeMs = Date.parse(expires) - Date.parse(created)
    const isRenewable = renewUntil !== null && renewUntil > expires
    return !isRenewable && lifetimeMs >= LONG_LIFETIME_MS && Date.parse(expires) - now < lifetimeMs / 10
  })
  if (ending.length === 0) return []
  const named = ending.slice(0, 10).map(({ subject, expires }) => `${subject} on ${expires.slice(0, 10)}`)
  const remedy = 'issue new tokens or certificates with `kairos token create`, or revoke those that are no longer used'
  return [warning('token expiry', `these tokens expire soon: ${named.join(', ')}`, remedy)]
}
