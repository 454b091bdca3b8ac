import { hash } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { formatNote, parseNote, parseSignatures, wordOf } from '../../../../consensus/tlog/index.ts'
import { keyIdOf } from '../../../../consensus/tlog/note.ts'
import { WitnessedLogs } from '../../../../node/records/witness/logs.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { SignedLog, Signer } from '../../../helpers/sensing/signed-log.ts'

const NOW = 1_700_000_000_500
const ORIGIN = 'example.com/log'

describe('a witness of logs of others', () => {
  let log: SignedLog
  let rows: Rows
  let now: number
  let witness: WitnessedLogs
  let told: [state: string, size: number][]
  const own = new Signer('witness.example/w', 'timed')
  const open = (disk = new MemorySublevel(rows)) =>
    WitnessedLogs.open({
      keys: new Map([[ORIGIN, log.signers.map(({ key }) => key)]]),
      own: own.key,
      sign: own.sign,
      rows: disk,
      now: () => now,
      tell: ({ state, size }) => void told.push([state, size]),
    })
  const refusal = (request: string): Promise<string | undefined> => witness.add(request).then(() => undefined, codeOf)

  beforeEach(async () => {
    log = new SignedLog(ORIGIN).grow(5)
    rows = new Map()
    told = []
    now = NOW
    witness = await open()
  })

  it('signs a first head, and each later one with the proof that it grew', async () => {
    expect(witness.list()).to.deep.include({ ...witness.list()[0], size: 0, checked: null, state: 'whole' })
    for (const [old, size] of [
      [0, 5],
      [5, 5],
      [5, 300],
      [300, 301],
    ] as const) {
      log.grow(size - log.log.tail.size)
      const answer = await witness.add(await log.request(old))
      const signatures = parseSignatures('signature' in answer ? answer.signature : '')!
      const { note } = await log.checkpoint()
      expect(wordOf({ ...note, signatures }, own.key)).to.deep.equal({ seconds: Math.floor(NOW / 1000) })
      expect(witness.list().map((row) => [row.origin, row.size, row.state])).to.deep.equal([[ORIGIN, size, 'whole']])
    }
  })

  it('tells whoever goes on from another size which one it knows, also after a restart', async () => {
    expect(await witness.add(await log.request(3))).to.deep.equal({ known: 0 })
    await witness.add(await log.request(0))
    witness = await open()
    expect(witness.list()[0]).to.include({ size: 5, checked: new Date(NOW).toISOString() })
    log.grow(5)
    expect(await witness.add(await log.request(0))).to.deep.equal({ known: 5 })
    expect(await witness.add(await log.request(5))).to.have.property('signature')
    expect(await witness.add(await log.request(5, 7))).to.deep.equal({ known: 10 })
  })

  it('lets one of two that come at once go on, and the other hear of it', async () => {
    await witness.add(await log.request(0))
    log.grow(10)
    const [shorter, longer] = await Promise.all([log.request(5, 8), log.request(5, 15)])
    expect(await Promise.all([witness.add(longer), witness.add(shorter)])).to.deep.include({ known: 15 })
    expect((await open()).list()[0]).to.include({ size: 15 })
  })

  it('has a head on the disk before it answers, whoever asks', async () => {
    const order: string[] = []
    const slow = new (class extends MemorySublevel {
      override async put(key: string, value: Uint8Array): Promise<void> {
        await setImmediate()
        await super.put(key, value)
        order.push('written')
      }
    })()
    witness = await open(slow)
    const asked = [await log.request(0), await log.request(5)].map(async (request) => {
      await witness.add(request)
      order.push('answered')
    })
    await Promise.all(asked)
    expect(order).to.deep.equal(['written', 'answered', 'answered'])
  })

  it('signs no other log, nor what its log has not signed', async () => {
    expect(await refusal(await new SignedLog('example.com/other').grow(1).request(0))).to.equal('E_WITNESS_LOG')
    expect(await refusal(await new SignedLog(ORIGIN).grow(5).request(0))).to.equal('E_WITNESS_SIGNATURE')
    const request = await log.request(0)
    expect(await refusal(request.replace('\n5\n', '\n6\n'))).to.equal('E_WITNESS_SIGNATURE')
    expect(witness.list()[0]).to.include({ size: 0 })
  })

  it('takes any key of a log that changes its keys, and looks past the signatures of others', async () => {
    const [older, newer] = [log.signers[0]!, new Signer(ORIGIN)]
    log.signers.push(newer)
    witness = await open()
    log.signers.splice(0, 2, newer, new Signer('somebody.example'))
    expect(await witness.add(await log.request(0))).to.have.property('signature')
    const { signatures } = parseNote(witness.list()[0]!.checkpoint!)!
    expect(signatures.map(({ name }) => name)).to.deep.equal([ORIGIN])
    const { note } = await log.checkpoint()
    const text = `old 5\n\n${formatNote({ ...note, signatures: [...note.signatures, { ...note.signatures[0]!, keyId: keyIdOf(older.key) }] })}`
    expect(await refusal(text)).to.equal('E_WITNESS_SIGNATURE')
  })

  it('refuses a log that was rewritten, and keeps both heads', async () => {
    await witness.add(await log.request(0))
    const other = new SignedLog(ORIGIN, log.signers)
    other.log.append([1, 2, 3, 4, 5].map((entry) => Uint8Array.of(entry)))
    expect(await refusal(await other.request(5))).to.equal('E_WITNESS_REWRITTEN')
    expect(await refusal(await other.grow(3).request(5))).to.equal('E_WITNESS_PROOF')
    const heads = await Promise.all([log, other].map(async (one) => formatNote((await one.checkpoint(5)).note)))
    expect((await open()).list()[0]).to.deep.include({ size: 5, state: 'rewritten', conflict: heads })
    expect(told).to.deep.equal([
      ['signed', 5],
      ['rewritten', 5],
    ])
    // The log that it knows goes on.
    expect(await witness.add(await log.grow(1).request(5))).to.have.property('signature')
  })

  it('refuses what is no request, or a proof that does not fit', async () => {
    await witness.add(await log.request(0))
    const request = await log.grow(3).request(5)
    const [hash] = /^.{43}=$/m.exec(request)!
    for (const [from, to, code] of [
      ['old 5', 'old 05', 'E_WITNESS_REQUEST'],
      ['old 5', 'old -5', 'E_WITNESS_REQUEST'],
      ['old 5', 'old 9', 'E_WITNESS_REQUEST'],
      ['old 5', 'new 5', 'E_WITNESS_REQUEST'],
      ['old 5\n', '', 'E_WITNESS_REQUEST'],
      [hash, 'AAAA', 'E_WITNESS_REQUEST'],
      [hash, `${hash}\r`, 'E_WITNESS_REQUEST'],
      [hash, `${hash}\n`.repeat(10_000).trim(), 'E_WITNESS_REQUEST'],
      ['\n\n', '\n', 'E_WITNESS_REQUEST'],
      [hash, `${hash}\n${hash}`, 'E_WITNESS_PROOF'],
      [`${hash}\n`, '', 'E_WITNESS_PROOF'],
      [hash, `${'A'.repeat(43)}=`, 'E_WITNESS_PROOF'],
    ] as const)
      expect(await refusal(request.replace(from, to)), `${from} → ${to.slice(0, 100)}`).to.equal(code)
    expect(await refusal('')).to.equal('E_WITNESS_REQUEST')
    expect(await witness.add(request)).to.have.property('signature')
  })

  it('shows monitors the cosignature that it returned last, also after a restart', async () => {
    for (const old of [0, 5]) {
      const { signature } = await witness.add(await log.request(old))
      now += 5000
      for (const one of [witness, await open()]) expect(await one.newest(hash('sha256', ORIGIN))).to.include(signature)
    }
  })
})
