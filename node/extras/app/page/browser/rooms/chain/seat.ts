import type { InviteDocument } from '../../../../../../mesh/membership/routes.ts'
import { t } from '../../words.ts'

type Seat = Pick<NonNullable<InviteDocument['operator']>, 'share' | 'isNeeded'>

/** Says what an operator's vote means for the others. An invitation and a motion use the same words. */
export function describeSeat(cell: string, { share, isNeeded }: Seat): string {
  if (share === 0) return t('{0} gets no vote, so the chain goes on while its machines are off.', cell)
  const need = isNeeded
    ? t(
        'The chain will need {0}: while its machines are off, votes and T_global wait. Files and shares keep working.',
        cell,
      )
    : t('The chain goes on without {0}, as long as over two thirds of the voting power are on.', cell)
  return `${t('{0} gets {1} % of the voting power.', cell, Math.round(share * 100))} ${need}`
}
