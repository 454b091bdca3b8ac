import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { TokenRow } from './routes.ts'

const LONG_LIFETIME_MS = 30 * 86_400_000

/**
 * A person replaces a token or certificate that lasts for months, so `doctor` warns in the last tenth of its lifetime.
 * It also warns in the last tenth of the time for which a token can be renewed.
 *
 * @param lifetimeOf - returns for how many milliseconds one renewal of the token is valid
 */
export function checkExpiry(rows: readonly TokenRow[], now: number, lifetimeOf: (row: TokenRow) => number): Finding[] {
  const isNear = (end: string, spanMs: number): boolean =>
    spanMs >= LONG_LIFETIME_MS && Date.parse(end) - now < spanMs / 10
  const lastOf = ({ renewUntil, expires }: TokenRow): string => renewUntil ?? expires
  const valid = rows.filter(({ state }) => state === 'valid').toSorted((a, b) => lastOf(a).localeCompare(lastOf(b)))
  const latest = new Map(valid.map((row) => [row.subject, row]))
  const ending = [...latest.values()].flatMap((row) => {
    if (isNear(row.expires, lifetimeOf(row))) return [row]
    const expires = lastOf(row)
    return isNear(expires, Date.parse(expires) - Date.parse(row.created)) ? [{ ...row, expires }] : []
  })
  if (ending.length === 0) return []
  const named = ending.slice(0, 10).map(({ subject, expires }) => `${subject} on ${expires.slice(0, 10)}`)
  const remedy = suggest`issue new tokens or certificates with ${command('token create', ['NAME', '--allow', 'RIGHT'], { if: 'chosen' })}, or revoke those that are no longer used`
  return [warning('token expiry', `these tokens expire soon: ${named.join(', ')}`, remedy)]
}
