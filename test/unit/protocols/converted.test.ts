import { expect } from 'chai'
import { Converted } from '../../../protocols/shared/converted.ts'

describe('a converted stream', () => {
  let isReleased: boolean
  async function* counts(failure?: Error) {
    isReleased = false
    try {
      yield* [2, 0, 1]
      if (failure !== undefined) throw failure
    } finally {
      isReleased = true
    }
  }
  const repeated = (count: number) => Array<number>(count).fill(count)

  it('yields its first values, and then any number for each value of its source', async () => {
    expect(await Array.fromAsync(new Converted(counts(), repeated, [7]))).to.deep.equal([7, 2, 2, 1])
  })

  it('passes on the failure of its source', async () => {
    const failure = new Error('broken')
    expect(await Array.fromAsync(new Converted(counts(failure), repeated)).catch((error) => error)).to.equal(failure)
  })

  it('releases its source when the reader leaves', async () => {
    const stream = new Converted(counts(), repeated)
    await stream.next()
    await stream.return()
    expect(isReleased).to.equal(true)
    expect((await stream.next()).done).to.equal(true)
  })
})
