import assert from 'node:assert/strict'
import { divide, findFloor, listDistinct, planKeys, planRoots } from '../../../node/records/memory/plan.ts'
import { inFull } from '../../helpers/in-full.ts'

const DAY_MS = 86_400_000

describe('the plan for the roots of memory', () => {
  let made = 0
  const createRoot = (stretches, level = 0) => ({ pin: { cid: `${made++}` }, block: { level, locator: '', stretches } })
  const seal = (time: number) => createRoot([{ stretch: `${made++}`, times: [time, time], bytes: 10 }])

  inFull.it('keeps every stretch of three daily sealers in under 100 roots for a year', () => {
    let roots = []
    for (let now = 0; now < 365 * DAY_MS; now += DAY_MS) {
      roots.push(seal(now), seal(now + 1), seal(now + 2))
      const { merges, replaced } = planRoots(roots, { floor: 0, locator: '', now })
      for (const group of merges) for (const listed of divide(listDistinct(group))) roots.push(createRoot(listed, now))
      assert.ok(roots.length < 100)
      roots = roots.filter((root) => !replaced.has(root))
    }
    assert.equal(listDistinct(roots).length, 3 * 365)
  })

  it('keeps earlier recovery keys, up to its limit, unless they are revoked', () => {
    const had = Array.from({ length: 16 }, (_, at) => `${at}`)
    assert.deepEqual(planKeys(['a'], { recipient: 'b' }), ['a', 'b'])
    assert.deepEqual(planKeys(had, { recipient: '3' }), had)
    assert.throws(() => planKeys(had, { recipient: 'b' }), { code: 'E_MEMORY_KEY' })
    assert.throws(() => planKeys(had, { revokeOthers: true }), { code: 'E_MEMORY_KEY' })
    assert.deepEqual(planKeys(had, { recipient: 'b', revokeOthers: true }), ['b'])
  })

  it('gives up the oldest stretches, but none for those of the future', () => {
    const roots = [10, 20, 30, 9000, 9001].map(seal)
    assert.deepEqual(
      [30, 20].map((space) => findFloor(roots, [0, 100], space)),
      [0, 11],
    )
    assert.equal(findFloor(roots, [25, 100], 1000), 21)
  })
})
