import { assert } from 'chai'
import { arrange } from '../../../../../node/extras/app/page/browser/rooms/palace/plots.ts'

const names = (length: number, prefix = 'file') => Array.from({ length }, (_, at) => `${prefix} ${at}`)

describe('the plots of the palace', () => {
  it('gives each of many things its own plot near the middle, and leaves the reserved ones free', () => {
    const { plots } = arrange(names(1000), {}, [[0, 0]])
    assert.lengthOf(new Set([...plots.map(String), '0,0']), 1001)
    assert.isAtMost(Math.max(...plots.flat().map(Math.abs)), 22)
  })

  it('moves nothing when newer things arrive, even in a browser that remembers nothing', () => {
    assert.deepEqual(arrange(names(300), {}).plots.slice(0, 40), arrange(names(40), {}).plots)
  })

  it('moves nothing that it remembers when things go and older ones arrive', () => {
    const { plots, plan } = arrange(names(100), {})
    const after = arrange([...names(200, 'older'), ...names(100).slice(50)], plan).plots
    assert.deepEqual(after.slice(200), plots.slice(50))
    assert.lengthOf(new Set(after.map(String)), 250)
  })
})
