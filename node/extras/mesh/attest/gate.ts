import { createHmac, timingSafeEqual } from 'node:crypto'
import { Challenge, refuse } from '../../../../protocols/admission/index.ts'
import type { TpmGate } from '../../../mesh/membership/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { keyFor } from '../../../base/sealing/cipher.ts'
import { proofOf } from '../../../base/tpm/prover.ts'
import { agreeOn, cellOf, enrolmentOf, rootsOf } from './records.ts'
import { authoritiesIn, challengeFor, digestOf } from './verifier.ts'

/** A joiner that crashed may show its ticket again for a week after the ticket's end. */
const GRACE_MS = 8 * 86_400_000

/** Admits to tickets of `invite --require-tpm`. The roots are agreed, so every full node of the cell can redeem them. */
export function gateOf(node: NodeContext): TpmGate {
  const cell = cellOf(node)
  return {
    async publish(pem, seconds) {
      const keys = authoritiesIn(pem)
      const digest = digestOf(keys.join())
      await cell.read()
      const untilMs = Math.max(rootsOf(cell.tree, digest)?.untilMs ?? 0, node.clock.now() + seconds * 1000 + GRACE_MS)
      await agreeOn(node, `roots/${digest}`, { keys, untilMs })
      return digest
    },
    async check(ticket, peerId, shown) {
      if (shown === undefined) throw refuse('E_TPM_REQUIRED')
      if (rootsOf(cell.tree, ticket.tpm!) === undefined) await cell.read()
      const roots = rootsOf(cell.tree, ticket.tpm!)
      if (roots === undefined) throw refuse(ticket.expires <= node.clock.now() ? 'E_TICKET_EXPIRED' : 'E_TICKET_VOID')
      // The secret is derived, so nothing is kept between the challenge and its answer.
      const key = digestOf(shown.key)
      const terms = [digestOf(ticket.signature), peerId, digestOf(shown.certificate), key].join(' ')
      const secret = createHmac('sha256', keyFor(node.privateKey, 'challenge')).update(terms).digest()
      const challenge = challengeFor(shown, roots.keys, secret)
      if (shown.proof === undefined) throw new Challenge(challenge)
      if (!timingSafeEqual(shown.proof, proofOf(peerId, secret))) throw refuse('E_TPM_UNTRUSTED')
      return async () => {
        // Only the owner replaces an enrolment. A thief of the node's key could show the ticket again with another TPM.
        if (enrolmentOf(cell.tree, peerId) === undefined) await agreeOn(node, `member/${peerId}`, { key, pcrs: null })
      }
    },
  }
}
