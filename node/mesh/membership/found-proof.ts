import { founderOf, type Certificate, type Genesis } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { foundResolutionName } from './found-resolution.ts'
import type { ChainView } from './verifier.ts'

interface FoundHolder {
  genesis: Genesis
  self: { peerId: string; cell: string }
  /** The certificates that the node shows to its peers, oldest first. */
  links: readonly Certificate[]
  state: Pick<ChainView, 'operators' | 'resolutions'>
}

/**
 * Other cells believe that a cell has the right `found` only by the genesis, by certificates from a founder or by a
 * resolution. A cell that a founder's successor has invited has none of these, so they would refuse the cells that it invites.
 *
 * @throws {CodedError} E_TICKET_RIGHTS
 */
export function requireProofOfFound({ genesis, self, links, state }: FoundHolder): void {
  const isOwn = ({ cell }: { cell: string }): boolean => cell === self.cell
  if (!state.operators.some(isOwn))
    throw new CodedError(
      'E_TICKET_RIGHTS',
      `${self.cell} is not an operator yet, so other cells would refuse the new node`,
      {
        hint: 'let a node of an operator make this ticket',
      },
    )
  const isGiven = state.resolutions?.some(({ name }) => name === foundResolutionName(self.cell)) === true
  const isCertified =
    founderOf(genesis, links[0]?.issuer ?? '') !== undefined && links.find(isOwn)?.rights.includes('found') === true
  if (isGiven || isCertified || genesis.operators.some(isOwn)) return
  throw new CodedError(
    'E_TICKET_RIGHTS',
    `other cells would refuse the new node, because no founder has certified the right found of ${self.cell}`,
    {
      hint: `have the operators confirm the right by the motion ${kairos(`validator move found ${self.peerId}`)}, or let a node of a founding cell make this ticket`,
    },
  )
}
