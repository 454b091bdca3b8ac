import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { isIP } from 'node:net'
import { createSecureContext } from 'node:tls'
import { promisify } from 'node:util'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { printable } from '../../../../base/cli/text.ts'
import type { Proof } from '../types.ts'
import { Refusal, type Problem, Unreached } from './problems.ts'
import { createProof } from './signing.ts'

const PRESENT_MS = 600_000
/** The node cannot stop until the hook has cleaned up. */
const CLEANUP_MS = 10_000
const THEN = `and then run ${kairos('https renew')}`

/** One way to prove control of a host. */
export interface Solver {
  type: 'tls-alpn-01' | 'dns-01'
  /** @returns a function that withdraws the proof, and never rejects */
  present(host: string, keyAuthorization: string, signal: AbortSignal): Promise<() => unknown>
  /** Says what to do about a proof that the authority has not accepted. */
  explain(host: string, problem: Problem): Refusal
}

/** The name that an authority sends in the handshake. For an address it is that of the reverse mapping (RFC 8738 §6). */
export function serverNameOf(host: string): string {
  if (isIP(host) === 0) return host
  if (isIP(host) === 4) return `${host.split('.').reverse().join('.')}.in-addr.arpa`
  const [head = [], tail = []] = host.split('::').map((half) => half.split(':').filter(Boolean))
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill(''), ...tail]
  return `${groups
    .flatMap((group) => group.padStart(4, '0').split(''))
    .reverse()
    .join('.')}.ip6.arpa`
}

/** @param proofs - what the public port shows to an authority, by server name */
export function byHandshake(proofs: Map<string, Proof>, port: number): Solver {
  return {
    type: 'tls-alpn-01',
    async present(host, keyAuthorization) {
      const context = createSecureContext(await createProof(host, keyAuthorization))
      proofs.set(serverNameOf(host), { context, wasAsked: false })
      return () => proofs.delete(serverNameOf(host))
    },
    // Authorities word a closed port differently, but the node knows whether one of them has come.
    explain(host, problem) {
      if (proofs.get(serverNameOf(host))?.wasAsked === true)
        return new Refusal(
          `could not check ${host}`,
          problem,
          `the authority checks from several countries, so open port 443 to all of them, ${THEN}`,
        )
      const point = isIP(host) === 0 ? `point ${host} at this machine, ` : ''
      const open = `open port 443 in the firewall, and forward it to port ${port} of this machine without a proxy that ends TLS`
      return new Unreached(
        `has not reached this node at port 443 of ${host}`,
        problem,
        `${point}${open}; then run ${kairos('https renew')}`,
      )
    },
  }
}

export const recordNameOf = (host: string): string => `_acme-challenge.${host.replace('*.', '')}`

/** @param records - the values that the node's own DNS responder serves, by name */
export function byResponder(records: Map<string, string>): Solver {
  return {
    type: 'dns-01',
    async present(host, keyAuthorization) {
      records.set(recordNameOf(host), hash('sha256', keyAuthorization, 'base64url'))
      return () => records.set(recordNameOf(host), '')
    },
    explain: (host, problem) =>
      new Refusal(
        `could not check ${host}`,
        problem,
        `delegate ${recordNameOf(host)} to this machine with an NS record, open port 53 for UDP and TCP, ${THEN}`,
      ),
  }
}

/** The arguments are those of the `exec` provider of lego, so its scripts can be used. */
export function byHook(program: string, onLeftover: (error: unknown) => void): Solver {
  const run = promisify(execFile)
  return {
    type: 'dns-01',
    async present(host, keyAuthorization, signal) {
      const record = [`${recordNameOf(host)}.`, hash('sha256', keyAuthorization, 'base64url')]
      const withdraw = () => run(program, ['cleanup', ...record], { timeout: CLEANUP_MS }).catch(onLeftover)
      try {
        await run(program, ['present', ...record], { timeout: PRESENT_MS, signal })
        return withdraw
      } catch (cause) {
        await withdraw()
        const said = (cause as { stderr?: string }).stderr?.trim() || messageOf(cause)
        throw new CodedError('E_ACME_HOOK', `the DNS hook has failed for ${host}: ${printable(said.slice(-400))}`, {
          hint: `repair ${program}, ${THEN}`,
          cause,
        })
      }
    },
    explain: (host, problem) =>
      new Refusal(
        `could not check ${host}`,
        problem,
        `make ${program} wait until all name servers have the TXT record of ${recordNameOf(host)}, ${THEN}`,
      ),
  }
}
