import { command, formatCommand, phrase, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { humanDuration } from '../../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { Certificate, ManagedCertificate } from './certificate.ts'

const LONGEST_NOTICE_MS = 14 * 86_400_000
/** An authority is often away for some minutes, which is no reason to wake anybody. */
const TOLERATED_FAILURES = 2
const REPLACE = 'replace the two files; the node reads them again within seconds'
const RENEW = command('https renew')

const span = (ms: number): string => humanDuration(Math.max(1, Math.round(ms / 1000)))

/** A renewal is due earlier than this, so the warning means that it has not happened. */
function isEnding({ notBefore, notAfter }: Certificate, now: number): boolean {
  return notAfter - now < Math.min(LONGEST_NOTICE_MS, (notAfter - notBefore) / 5)
}

/** The hint of a failed order is stored as text. */
function withRenewal(hint: string): Advice {
  return hint.includes(formatCommand(RENEW)) ? phrase(hint, RENEW) : phrase(hint)
}

/** The alerts take their facts from these findings. */
export function checkCertificate(kept: ManagedCertificate, now: number): Finding {
  const { certificate, problem, failures = Infinity, nextOrderAt = 0 } = kept
  const check = `certificate ${kept.name}`
  const retry = nextOrderAt > now ? `; the next attempt is in ${span(nextOrderAt - now)}` : ''
  const cause = problem === undefined ? '' : `; ${problem.message}${retry}`
  const remedy = problem ? withRenewal(problem.hint) : kept.source === 'files' ? REPLACE : suggest`run ${RENEW}`
  if (certificate === undefined)
    return problem === undefined
      ? warning(check, 'it is being ordered', suggest`wait, or run ${{ ...RENEW, if: 'chosen' }} to see the result`)
      : bad(check, `there is none yet${cause}`, remedy)
  if (now >= certificate.notAfter)
    return bad(check, `it expired ${span(now - certificate.notAfter)} ago${cause}`, remedy)
  if (now < certificate.notBefore)
    return warning(
      check,
      `it becomes valid only in ${span(certificate.notBefore - now)}`,
      'check the clock of this machine',
    )
  const message = `it expires in ${span(certificate.notAfter - now)}${cause}`
  const isStuck = problem !== undefined && (failures > TOLERATED_FAILURES || kept.nextOrderAt === undefined)
  return isStuck || isEnding(certificate, now) ? warning(check, message, remedy) : good(check, message)
}

/** Finds the hosts of the public port for which no certificate is there or on its way. */
export function checkHosts(hosts: readonly string[], all: readonly ManagedCertificate[]): Finding[] {
  const isMet = (host: string): boolean =>
    all.some((kept) => kept.hosts.includes(host) && (kept.source === 'acme' || kept.certificate?.covers(host)))
  const missing = hosts.filter((host) => !isMet(host))
  if (missing.length === 0) return []
  const remedy = all.some(({ source }) => source === 'acme')
    ? 'wildcards are proved by DNS: set https.acme.dns_port or https.acme.dns_hook'
    : 'put a certificate with these names into the files of https.tls'
  return [bad('https', `browsers refuse ${missing.join(', ')}, because no certificate covers it`, remedy)]
}
