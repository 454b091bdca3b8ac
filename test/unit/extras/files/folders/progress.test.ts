import { expect } from 'chai'
import { Progress } from '../../../../../node/extras/files/folders/sync/progress.ts'

describe('the progress of a transfer', () => {
  const [film, copy] = [{}, {}]
  let now: number
  let progress: Progress<object>
  beforeEach(() => {
    now = 0
    progress = new Progress(
      new Map([
        [film, 100_000],
        [copy, 50_000],
      ]),
      () => now,
    )
  })

  it('has the rate of the last 20 seconds, without the content that was reused', () => {
    expect(progress.read()).to.deep.equal({ files: 2, bytes: 150_000 })
    for (let second = 1; second <= 60; second++) {
      now += 1000
      progress.advance(film, second <= 30 ? 2000 : 1000)
    }
    progress.end(copy)
    expect(progress.read()).to.deep.equal({ files: 1, bytes: 10_000, bytesPerSecond: 1000, secondsLeft: 10 })
  })

  it('makes no estimate from a few bytes while a large file is on its way', () => {
    now = 3000
    progress.advance(copy, 11)
    progress.end(copy)
    expect(progress.read()).to.deep.equal({ files: 1, bytes: 100_000 })
  })

  it('follows what the home cell fetches during a commit, up to the size of its files', async () => {
    let sent = 7
    await progress.during(
      [film],
      () => sent,
      async () => {
        ;[now, sent] = [4000, 40_007]
        expect(progress.read()).to.deep.equal({ files: 2, bytes: 110_000, bytesPerSecond: 10_000, secondsLeft: 11 })
        sent = 1e9
        expect(progress.read().bytes).to.equal(50_000)
      },
    )
  })
})
