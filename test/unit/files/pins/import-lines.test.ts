import { expect } from 'chai'
import { readPinLines } from '../../../../node/files/pins/import/import-lines.ts'
import type { PinImportLine } from '../../../../node/files/pins/types.ts'
import { FAKE_CID as CID } from '../../../helpers/api/fake-operations.ts'
import { pinDocument } from '../../../helpers/content/fake-pins.ts'
import { inFull } from '../../../helpers/in-full.ts'

async function read(text: string | Uint8Array, chunkBytes = 7) {
  const bytes = Buffer.from(text as string)
  const leftOut = { indirect: 0 }
  const chunks = async function* () {
    for (let at = 0; at < bytes.length; at += chunkBytes) yield bytes.subarray(at, at + chunkBytes)
  }
  const lines: PinImportLine[] = []
  for await (const line of readPinLines(chunks(), leftOut)) lines.push(line)
  return { lines, leftOut, pins: lines.flatMap((line) => (line.type === 'pin' ? [line.pin] : [])) }
}

describe('lists of pins', () => {
  it('go on after an invalid line, and name it with its cause', async () => {
    const good = (name: string) => JSON.stringify({ cid: CID, name })
    const text = Buffer.concat([
      Buffer.from(`${good('a')}\r\n{"cid":"${CID}","name":"a\\tb"}\r\n`),
      Buffer.from(`${good('K\xfcche')}\n`, 'latin1'),
      Buffer.from(`${good('x'.repeat(70_000))}\nno pin\n\n${good('b')}`),
    ])
    const { lines, pins } = await read(text, 1000)
    expect(pins.map(({ name }) => name)).to.deep.equal(['a', 'b'])
    expect(
      lines.flatMap((line) =>
        line.type === 'refused' ? [`${line.line}: ${line.message}`.replace(/: Unexpected.*/, '')] : [],
      ),
    ).to.deep.equal([
      '2: name: contains a tab (U+0009), which is not allowed',
      '3: the line is not UTF-8; save the list as UTF-8',
      '4: name: Too big: expected string to have <=255 characters',
      '5: the line does not begin with a CID, and is not JSON',
    ])
  })

  inFull.it('may not hold a line without an end', async () => {
    const { lines } = await read(`${' '.repeat(17_000_000)}\n${CID}`, 1_000_000)
    expect(lines.map(({ type, line }) => `${line} ${type}`)).to.deep.equal(['1 refused', '2 pin'])
  })

  it('may end their lines as old Macs did, and be UTF-16', async () => {
    const text = `{"cid":"${CID}","name":"ü"}\r{"cid":"${CID}"}\r`
    for (const bytes of [Buffer.from(text), Buffer.from(`\uFEFF${text}`, 'utf16le')])
      expect((await read(bytes)).pins).to.deep.equal([{ cid: CID, name: 'ü' }, { cid: CID }])
  })

  it('may be those of IPFS Cluster', async () => {
    const pin = {
      replication_factor_min: -1,
      replication_factor_max: -1,
      name: 'hello',
      mode: 'recursive',
      shard_size: 0,
      user_allocations: null,
      expire_at: '0001-01-01T00:00:00Z',
      metadata: null,
      pin_update: null,
      origins: [],
      cid: CID,
      type: 'pin',
      allocations: ['12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'],
      max_depth: -1,
      reference: null,
      timestamp: '2025-05-05T10:00:00Z',
    }
    const others = [
      { ...pin, max_depth: 0, cid: { '/': CID } },
      { ...pin, type: 'shard-pin' },
    ]
    const { lines, pins } = await read([pin, ...others].map((one) => JSON.stringify(one)).join('\n'))
    const row = { cid: CID, name: 'hello', replicationMin: -1, replicationMax: -1, origins: [], created: pin.timestamp }
    expect(pins).to.deep.equal([row, { ...row, mode: 'direct' }])
    expect(lines.at(-1)).to.include({ type: 'refused', line: 3 })
  })

  it('may be those of Kubo, whose indirect ones are counted', async () => {
    const text = [
      `${CID} recursive`,
      `${CID} recursive my photos`,
      `${CID} indirect through ${CID}`,
      CID,
      JSON.stringify({ Keys: { [CID]: { Type: 'direct', Name: '' } } }),
      JSON.stringify({ Cid: CID, Type: 'indirect' }),
    ]
    const { pins, leftOut } = await read(text.join('\n'))
    expect(pins.map(({ name = '-', mode }) => `${name} ${mode}`)).to.deep.equal([
      '- recursive',
      'my photos recursive',
      '- recursive',
      '- direct',
    ])
    expect(leftOut.indirect).to.equal(2)
  })

  it('may be what `pin ls` prints, on many lines too', async () => {
    const pin = pinDocument()
    const { owner: _owner, names: _names, ...row } = pin
    for (const text of [
      JSON.stringify(pin),
      JSON.stringify([pin]),
      JSON.stringify({ pins: [pin], next: null }, null, 2),
    ])
      expect((await read(text)).pins).to.deep.equal([row])
  })
})
