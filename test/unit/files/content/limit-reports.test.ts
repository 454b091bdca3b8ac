import assert from 'node:assert/strict'
import { limitDamageReports } from '../../../../node/files/content/limit-reports.ts'

describe('reports of damaged blocks', () => {
  it('take five lines of the log in a minute', () => {
    const lines: string[] = []
    let ms = 0
    const report = limitDamageReports(
      (text) => lines.push(text),
      () => ms,
    )
    for (; ms <= 60_000; ms += 100) report(`${ms}`)
    assert.match(lines.join(), /^0,100,200,300,400; further blocks.*`,60000$/)
  })
})
