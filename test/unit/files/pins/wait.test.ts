import { expect } from 'chai'
import { untilPinned } from '../../../../node/files/pins/wait.ts'
import type { PinCopy, PinStatusDocument, PinWait } from '../../../../node/app/start/operations.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../helpers/collect.ts'
import { inFull } from '../../../helpers/in-full.ts'

const { signal } = new AbortController()

function copy(name: string, status: PinCopy['status'], code?: 'invalid' | 'too_large' | 'quota'): PinCopy {
  const reason = code === undefined ? null : { code, message: `it is ${code}` }
  return { peerId: name, name, status, reason, attempts: 0, since: '', progress: null, proven: null }
}

/** What is seen one look after the other, the last for ever; and what the wait comes to. */
async function wait(looks: PinCopy[][], options: PinWait, domains = 9): Promise<string> {
  const seen = looks.map((copies): PinStatusDocument => {
    const pinned = Math.min(domains, copies.filter(({ status }) => status === 'pinned').length)
    return { cid: 'cid', name: '', replicationMin: 1, replicationMax: 2, pinned, copies }
  })
  const look = async () => (seen.length > 1 ? seen.shift()! : seen[0]!)
  return collect(untilPinned(look, options, signal)).then(
    (rows) => `${rows.length} rows`,
    (error: CodedError) => `${error.code} ${error.message}`,
  )
}

describe('pins: waiting for copies', () => {
  const whole = [copy('a', 'pinned'), copy('b', 'pinned')]
  const half = [copy('a', 'pinned'), copy('b', 'pinning')]

  it('ends when all are pinned, or as many as were asked for', async () => {
    expect(await wait([half, whole], {})).to.equal('2 rows')
    expect(await wait([half], { copies: 1 })).to.equal('1 rows')
  })

  it('ends at the first look if only a holder that is known to be away lacks its copy', async () => {
    const away = { ...copy('c', 'cluster_error'), isAway: true as const }
    expect(
      await wait(
        [
          [...whole, away],
          [...whole, copy('c', 'pinned')],
        ],
        {},
      ),
    ).to.equal('1 rows')
    expect(
      await wait(
        [
          [...half, away],
          [...whole, away],
        ],
        {},
      ),
    ).to.equal('2 rows')
    expect(await wait([[away], [copy('c', 'pinned')]], {})).to.equal('2 rows')
  })

  it('for more than there are to be is refused, also where two of them are in one domain', async () => {
    expect(await wait([half], { copies: 3 })).to.match(/^E_PARAMETER .* 3 copies, because at most 2 /)
    expect(await wait([half, whole], { copies: 2 }, 1)).to.match(/^E_PARAMETER .* 2 copies, because at most 1 /)
  })

  it('ends with what a copy has failed with for good, unless the others are enough', async () => {
    const bad = copy('b', 'pin_error', 'too_large')
    expect(await wait([half, [copy('a', 'pinned'), bad]], {})).to.match(/^E_DAG_TOO_LARGE .*b: it is too_large/)
    expect(await wait([[copy('a', 'pin_error', 'invalid'), bad]], { copies: 1 })).to.match(/^E_CONTENT_MALFORMED/)
    expect(
      await wait(
        [
          [copy('a', 'pinning'), bad],
          [copy('a', 'pinned'), bad],
        ],
        { copies: 1 },
      ),
    ).to.equal('2 rows')
  })

  it('goes on where a copy has failed and is tried again', async () => {
    expect(await wait([[copy('a', 'pinned'), copy('b', 'pin_error', 'quota')], whole], {})).to.equal('2 rows')
  })

  describe('when a holder cannot be reached', () => {
    const oneAway = [...whole, copy('c', 'cluster_error')]

    /** Each look takes eight seconds on the clock of the wait. */
    async function waitFor(looks: PinCopy[][], replicationMin: number, options: PinWait = {}): Promise<string> {
      let count = 0
      const look = async (): Promise<PinStatusDocument> => {
        const copies = looks[Math.min(count++, looks.length - 1)]!
        const pinned = copies.filter(({ status }) => status === 'pinned').length
        return { cid: 'cid', name: '', replicationMin, replicationMax: 3, pinned, copies }
      }
      return collect(untilPinned(look, options, signal, undefined, () => count * 8_000)).then(
        () => `done after ${count} looks`,
        (error: CodedError) => `${error.code} after ${count} looks: ${error.hint}`,
      )
    }

    it('treats a holder that cannot store in the same way', async () => {
      const refused = [...whole, { ...copy('c', 'pin_error', 'quota'), attempts: 1 }]
      const looks = [refused, refused, [...whole, copy('c', 'pinned')]]
      expect([await waitFor(looks, 2), await waitFor(looks, 3)]).to.eql(['done after 2 looks', 'done after 3 looks'])
    })

    it('succeeds once the others are pinned and are the minimum', async () => {
      expect(await waitFor([oneAway], 2)).to.equal('done after 2 looks')
      const slow = [...half, copy('c', 'cluster_error')]
      expect(await waitFor([slow, slow, slow, oneAway], 1)).to.equal('done after 5 looks')
    })

    inFull.it('waits for that holder when the minimum or the limit needs it', async () => {
      const looks = [...Array.from({ length: 5 }, () => oneAway), [...whole, copy('c', 'pinned')]]
      const ends = await Promise.all([waitFor(looks, 3), waitFor(looks, -1), waitFor(looks, 2, { copies: 3 })])
      for (const end of ends) expect(end).to.equal('done after 6 looks')
    })

    inFull.it('goes on when the holder returns, and for as long as a timeout says', async () => {
      const [back, all] = [
        [...whole, copy('c', 'pinning')],
        [...whole, copy('c', 'pinned')],
      ]
      expect(await waitFor([oneAway, oneAway, back, oneAway, all], 3)).to.equal('done after 5 looks')
      expect(await waitFor([oneAway], 2, { timeoutMs: 32_000 })).to.match(
        /^E_TIMEOUT after 4 looks: .* when c can be reached/,
      )
    })
  })

  it('looks again at once when the copy here is done, and then pauses as before', async () => {
    const [done, stop] = [new AbortController(), new AbortController()]
    let looks = 0
    const look = async (): Promise<PinStatusDocument> => {
      looks += 1
      done.abort()
      return { cid: 'cid', name: '', replicationMin: 1, replicationMax: 2, pinned: 1, copies: half }
    }
    const ended = collect(untilPinned(look, {}, stop.signal, done.signal)).catch(String)
    // Microtasks alone: no timer can have fired.
    for (let i = 0; i < 100; i++) await Promise.resolve()
    stop.abort(new Error('enough'))
    expect([await ended, looks]).to.deep.equal(['Error: enough', 2])
  })
})
