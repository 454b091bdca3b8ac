import { execFileSync } from 'node:child_process'
import { expect } from 'chai'
import { inFull } from '../../../../helpers/in-full.ts'

const VIEW = new URL('../../../../../node/extras/app/page/browser/rooms/coherence/signals.ts', import.meta.url)

describe('the numbers of the page', () => {
  inFull.it('have a decimal comma in German lags', () => {
    const lags = [
      null,
      { degrees: 31.24, errorDegrees: 0.4, ms: 1730 },
      { degrees: -0.01, errorDegrees: 3.2, ms: -0.01 },
    ]
    const sites = lags.map((lag) => ({ name: 'a', value: 1, lag, inStep: 1, state: 'running' }))
    const signal = { name: 'mains', kind: 'rhythm', together: null, reference: 'a', frequencyHz: null, sites }
    // The page chooses its language when it loads, so this needs a process of its own.
    const script = `Object.defineProperty(navigator, 'languages', { value: ['de'] })
      const { signalView } = await import(${JSON.stringify(VIEW)})
      console.log(JSON.stringify(signalView(${JSON.stringify(signal)})))`
    const shown = execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' })
    expect(shown).to.include('31,2° ± 0,4°, 1,7 s').and.include('"0,0° ± 4°, 0,0 ms')
  })
})
