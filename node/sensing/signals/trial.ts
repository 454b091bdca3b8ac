import { EVENTS_VERSION, REFERENCE_VERSION } from '../../../consensus/chain/sites.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { writableVersion } from '../../base/host/trial.ts'
import type { SignalSettings } from './routes.ts'

/**
 * Settings have no version of their own, so each is listed with the version of the chain that came in the same release.
 *
 * @throws {CodedError} E_MEMBER_OUTDATED during a trial, if a rollback would ignore or misread a setting
 */
export function requireReadableAfterRollback(settings: SignalSettings): void {
  const options: [option: string, since: number, isUsed: boolean][] = [
    ['--series', REFERENCE_VERSION, settings.series === true],
    ['--oscillator', REFERENCE_VERSION, settings.oscillator === true],
    ['--pmu', EVENTS_VERSION, settings.pmu !== undefined],
    ['--exclude', EVENTS_VERSION, (settings.exclude ?? []).length > 0],
    ['--only-locked', EVENTS_VERSION, settings.onlyLocked === true],
    ['--id-fields auto', EVENTS_VERSION, settings.idFields?.includes('auto') === true],
    ['a band in --rhythm', EVENTS_VERSION, settings.bandHz !== undefined],
  ]
  for (const [option, since, isUsed] of options)
    if (isUsed && writableVersion('chain', since) < since)
      throw new CodedError(
        'E_MEMBER_OUTDATED',
        `this release is on trial, and the one before it does not know ${option}`,
        { hint: 'try again when `kairos update status` shows that the release is confirmed' },
      )
}
