import assert from 'node:assert/strict'
import { matches, renaming } from '../../../../../node/extras/app/page/browser/rooms/content/names.ts'
import { askedMetadata, splitFileName } from '../../../../../node/files/pins/marks/file-name.ts'
import { allNamesOf } from '../../../../../node/files/pins/marks/name-text.ts'
import type { PinOptions } from '../../../../../node/files/pins/schemas.ts'

describe('the names of a pin on the page', () => {
  /** Applies each request as a node does. A pair renames, and an empty name removes. */
  function namesAfter(...steps: (PinOptions | [from: string, to: string])[]): string[] {
    let [name, metadata] = ['', undefined as Record<string, string> | undefined]
    const pin = () => ({ name, ...splitFileName(metadata ?? {}) })
    for (const [now, step] of steps.entries()) {
      const options = Array.isArray(step) ? renaming(pin(), ...step) : step
      metadata = askedMetadata(options, metadata, now).metadata ?? metadata ?? {}
      name = options.name ?? name
    }
    return allNamesOf(pin()).toSorted()
  }
  const [a, b] = [{ fileName: 'a' }, { fileName: 'b' }]

  it('are all those under which its bytes were added', () => {
    assert.deepEqual(namesAfter(a, b), ['a', 'b'])
    assert.deepEqual(namesAfter({ name: 'label' }, b), ['b', 'label'])
    assert.deepEqual(namesAfter(a, { name: 'label' }), ['label'])
  })

  it('are removed and changed one by one', () => {
    for (const first of [a, { name: 'a' }, { name: 'a', addedAt: 1 }]) {
      assert.deepEqual(namesAfter(first, b, ['a', '']), ['b'])
      assert.deepEqual(namesAfter(first, b, ['b', '']), ['a'])
      assert.deepEqual(namesAfter(first, b, ['a', 'x'], ['b', 'y']), ['x', 'y'])
      assert.deepEqual(namesAfter(first, ['a', 'x'], b), ['b', 'x'])
    }
  })

  it('are found in any case and by any part', () => {
    const filters = ['bulk', 'Invoice', '7 bulk', '', 'bill']
    assert.deepEqual(
      filters.filter((filter) => !matches('Bulk Invoice 7.txt', filter)),
      ['bill'],
    )
  })
})
