import { expect } from 'chai'
import { beginTrial, endTrial } from '../../../../node/base/host/trial.ts'
import type { SignalSettings } from '../../../../node/sensing/signals/routes.ts'
import { requireReadableAfterRollback } from '../../../../node/sensing/signals/trial.ts'

const SETTINGS: [release: number, option: string, settings: Partial<SignalSettings>][] = [
  [5, '--push', { push: true, series: false, onlyLocked: false, exclude: [] }],
  [6, '--series', { series: true }],
  [6, '--oscillator', { oscillator: true }],
  [7, '--pmu', { pmu: 'tcp://127.0.0.1' }],
  [7, '--exclude', { exclude: ['room=bedroom'] }],
  [7, '--only-locked', { onlyLocked: true }],
  [7, '--id-fields auto', { idFields: ['auto', 'phase'] }],
  [7, 'a band', { bandHz: [0.7, 3] }],
]

describe('the settings of a signal during the trial of a release', () => {
  afterEach(endTrial)

  for (const { replaced, chain } of [
    { replaced: 5, chain: 4 },
    { replaced: 6, chain: 5 },
    { replaced: 7, chain: 6 },
  ])
    it(`are refused only if the replaced release 0.${replaced}.0 does not know them`, () => {
      beginTrial({ chain })
      for (const [release, option, settings] of SETTINGS) {
        const check = () => requireReadableAfterRollback({ name: 'home', ...settings })
        if (release > replaced) expect(check).to.throw(option)
        else expect(check).not.to.throw()
      }
    })
})
