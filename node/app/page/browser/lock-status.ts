import type { CoherenceDocument, Outlook, LockStatus } from '../../../sensing/coherence/schemas.ts'
import { duration, rhythm } from './format.ts'
import { t } from './words.ts'

/** Whether a site's signal is phase-locked, and if not, why. */
export function lockStatusOf(standing: LockStatus | undefined, reference: CoherenceDocument['reference']): string {
  if (standing?.state === 'collapsed') return t('phase-locked')
  if (standing?.state === 'unsteady') return t('not steady')
  if (standing?.state === 'warming') return t('warming up, about {0} left', leftOf(standing))
  if (standing?.state === 'off-rhythm' && reference === 'mesh')
    return t('not in step with the others, at {0}', rhythmOf(standing))
  if (standing?.state === 'off-rhythm') return t('off the nominal rhythm, at {0}', rhythmOf(standing))
  return t('not yet confirmed')
}

/** The same for a mesh that is not phase-locked: a heading, and a sentence that explains it. */
export function outlookOf(outlook: Outlook | undefined): [heading: string, reason: string] {
  switch (outlook?.state) {
    case 'warming':
      return [t('Warming up'), t('The sites agree so far. Their long average needs about {0} more.', leftOf(outlook))]
    case 'off-rhythm':
      return [
        t('Together, off the rhythm'),
        t('The sites move together at {0}, which is not the nominal rhythm.', rhythmOf(outlook)),
      ]
    case 'apart':
      return [t('Out of step'), '']
    case 'too-few':
      return [t('Too few sites'), t('Less than two thirds of the voting weight reports a signal.')]
    default:
      return [t('Not yet confirmed'), '']
  }
}

function leftOf({ leftS }: LockStatus | Outlook): string {
  return duration(Math.ceil(leftS || 1))
}

function rhythmOf({ frequencyHz: hertz }: LockStatus | Outlook): string {
  return hertz === null ? t('another frequency') : rhythm(hertz)
}
