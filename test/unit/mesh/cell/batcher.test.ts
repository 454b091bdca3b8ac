import assert from 'node:assert/strict'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { trackingChanges } from '../../../../node/base/http/call-changes.ts'
import { Batcher } from '../../../../node/mesh/cell/batcher.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'

/** Each command waits until the test ends it. The outcome of an item is the item in capitals. */
function openBatcher(limits: ConstructorParameters<typeof Batcher>[1]) {
  const commands: string[] = []
  const ends: (() => void)[] = []
  const batcher = new Batcher(async (items: string[]) => {
    commands.push(items.join(''))
    await new Promise<void>((resolve) => ends.push(resolve))
    return items.map((item) => item.toUpperCase())
  }, limits)
  const endNext = async (): Promise<void> => {
    while (ends.length === 0) await nextTurn()
    ends.shift()!()
  }
  return { batcher, commands, endNext }
}

describe('the batcher of cell commands', () => {
  it('keeps one command under way, and leaves out what is no longer wanted', async () => {
    const { batcher, commands, endNext } = openBatcher({ items: 2 })
    const outcomes = [...'abcd'].map((item) => batcher.propose({ item, isWanted: () => item !== 'c' }))
    await nextTurn()
    assert.deepEqual(commands, ['ab'])
    await endNext()
    await endNext()
    assert.deepEqual(await Promise.all(outcomes), ['A', 'B', undefined, 'D'])
  })

  it('proposes a full command at once if commands may overlap', async () => {
    const { batcher, commands, endNext } = openBatcher({ items: 3, bytes: 10, gatherMs: () => 60_000 })
    for (const [item, bytes] of Object.entries({ a: 1, b: 1, c: 1, d: 6, e: 6 })) void batcher.propose({ item, bytes })
    assert.deepEqual(commands, ['abc', 'd'])
    for (let left = 3; left > 0; left--) await endNext()
    assert.deepEqual([commands.at(-1), batcher.waiting, batcher.waitingBytes], ['e', 0, 0])
  })

  it('tells each call of a command that it has changed something', async () => {
    const { batcher, endNext } = openBatcher({ items: 2 })
    const call = (item: string) =>
      trackingChanges(async () => {
        await batcher.propose({ item })
        throw new CodedError('E_NO_QUORUM', 'the next step has failed')
      }).catch(codeOf)
    const codes = Promise.all([call('a'), call('b')])
    await endNext()
    assert.deepEqual(await codes, ['E_OUTCOME_UNKNOWN', 'E_OUTCOME_UNKNOWN'])
  })
})
