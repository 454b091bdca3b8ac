import assert from 'node:assert/strict'
import { MAX_PINS_AT_ONCE, type PinSpec } from '../../../../consensus/cell-state/index.ts'
import { PinBatches } from '../../../../node/files/pins/claims/pin-batches.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'

/** The cell fails a command with the code that one of its pins is named after, and never answers for `silent`. */
function openBatches() {
  const commands: string[][] = []
  const submit = async ({ pins }: { pins: PinSpec[] }): Promise<void> => {
    const cids = pins.map(({ cid }) => cid)
    commands.push(cids)
    const code = cids.find((cid) => cid.startsWith('E_'))
    if (code !== undefined) throw new CodedError(code as never, 'refused')
    if (cids.includes('silent')) await new Promise(() => {})
  }
  const batches = new PinBatches({ submit } as never)
  const pin = (...cids: string[]) =>
    Promise.all(cids.map((cid) => batches.submit({ cid, owner: 'a' }).then(() => 'ok', codeOf)))
  return { commands, pin }
}

describe('pins that are added at the same time', () => {
  it('share commands up to their limit, in order', async () => {
    const { commands, pin } = openBatches()
    const cids = Array.from({ length: MAX_PINS_AT_ONCE + 2 }, (_, at) => String(at))
    await pin(...cids)
    await pin('later')
    assert.deepEqual(commands, [cids.slice(0, -2), cids.slice(-2), ['later']])
  })

  it('are not refused for the fault of another', async () => {
    assert.deepEqual(await openBatches().pin('a', 'E_PIN_SHORT', 'b'), ['ok', 'E_PIN_SHORT', 'ok'])
  })

  it('are not proposed again after an unknown outcome', async () => {
    const { commands, pin } = openBatches()
    assert.deepEqual(await pin('a', 'E_OUTCOME_UNKNOWN'), ['E_OUTCOME_UNKNOWN', 'E_OUTCOME_UNKNOWN'])
    assert.equal(commands.length, 1)
  })

  it('do not wait for a command that gets no answer', async () => {
    const { pin } = openBatches()
    void pin('silent')
    await new Promise(setImmediate)
    assert.deepEqual(await pin('a'), ['ok'])
  })
})
