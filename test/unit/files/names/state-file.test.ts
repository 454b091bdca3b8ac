import { expect } from 'chai'
import type { Client } from '../../../../node/base/cli/client.ts'
import { NameImport } from '../../../../node/files/names/state-file.ts'
import type { NameExportRow, NameImportDocument } from '../../../../node/files/names/schemas.ts'

const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const PIN = JSON.stringify({ cid: CID, name: 'ä', metadata: { type: 'name' } })

function nameLine(name: string): string {
  return JSON.stringify({ type: 'name', name, versions: [{ cid: CID, by: 'one', time: '2026-01-01T00:00:00.000Z' }] })
}

/** Reads a file that comes in pieces. @returns what is left for the pins, and the names that the node was sent */
async function taken(file: Buffer, pieceBytes: number) {
  const sent: string[] = []
  const ask = async (_route: unknown, { rows }: { rows: NameExportRow[] }): Promise<NameImportDocument> => {
    sent.push(...rows.map(({ name }) => name))
    const refused = rows.filter(({ name }) => name === 'taken')
    return {
      imported: rows.length - refused.length,
      refused: refused.map(({ name }) => ({ name, code: 'E_FEATURE_FULL', message: 'full' })),
    }
  }
  async function* pieces() {
    for (let at = 0; at < file.length; at += pieceBytes) yield file.subarray(at, at + pieceBytes)
  }
  const names = new NameImport({ ask } as unknown as Client)
  const left: Uint8Array[] = []
  for await (const chunk of names.take(pieces())) left.push(chunk)
  await names.send()
  return { left: Buffer.concat(left).toString(), sent, names }
}

describe('names in a file of pins', () => {
  for (const [kind, end] of Object.entries({ Unix: '\n', Windows: '\r\n', 'old Macs': '\r' })) {
    it(`are taken out of it, and its pins keep their lines, with the line ends of ${kind}`, async () => {
      const lines = [PIN, nameLine('site'), PIN, nameLine('taken'), '{"type":"name","name":"A b"}', PIN]
      for (const pieceBytes of [1, 7, 100_000]) {
        const { left, sent, names } = await taken(Buffer.from(lines.join(end)), pieceBytes)
        expect(left).to.equal([PIN, '', PIN, '', '', PIN].join(end))
        expect(sent).to.deep.equal(['site', 'taken'])
        expect(names.imported).to.equal(1)
        const refused = names.refused.map(({ line, code }) => [line, code])
        expect(refused.sort()).to.deep.equal([
          [4, 'E_FEATURE_FULL'],
          [5, 'E_PARAMETER'],
        ])
      }
    })
  }

  it('are found in UTF-16 as well', async () => {
    const { sent, left } = await taken(Buffer.from(`\ufeff${PIN}\n${nameLine('site')}\n`, 'utf16le'), 1000)
    expect(sent).to.deep.equal(['site'])
    expect(left.trim()).to.equal(PIN)
  })

  it('are sent in parts that a request can hold', async () => {
    const all = Array.from({ length: 250 }, (_, at) => `n${at}`)
    const { sent, names } = await taken(Buffer.from(all.map(nameLine).join('\n')), 4096)
    expect(sent).to.deep.equal(all)
    expect(names.imported).to.equal(250)
  })
})
