import { expect } from 'chai'
import { readMultipart } from '../../../../node/files/content/multipart.ts'

const part = (name, type, body) =>
  `--b0\r\nContent-Disposition: form-data; name="file"; filename="${name}"\r\nContent-Type: ${type}\r\n\r\n${body}\r\n`
const BODY = Buffer.from(
  `${part('d', 'application/x-directory', '')}${part('d%2F%C3%BC+%2B', 'text/plain', '\r\n--b\r\r\n-')}${part('d%2Fl', 'application/symlink', 'x')}--b0--\r\n`,
)

async function read(body, pieceBytes) {
  async function* pieces() {
    for (let at = 0; at < body.length; at += pieceBytes) yield body.subarray(at, at + pieceBytes)
  }
  const entries = []
  for await (const { content, ...entry } of readMultipart(pieces(), 'multipart/form-data; boundary=b0'))
    entries.push(content ? { ...entry, text: String(Buffer.concat(await Array.fromAsync(content))) } : entry)
  return entries
}

describe('a multipart upload', () => {
  it('gives the same entries wherever the stream is cut into pieces', async () => {
    for (const pieceBytes of [1, 2, 3, 5, 7, 64, BODY.length])
      expect(await read(BODY, pieceBytes)).to.deep.equal([
        { path: 'd' },
        { path: 'd/ü +', text: '\r\n--b\r\r\n-' },
        { path: 'd/l', link: 'x' },
      ])
  })

  it('is refused if it ends before its last boundary', async () => {
    for (let length = 0; length < BODY.length - 2; length++)
      expect(await read(BODY.subarray(0, length), 16).catch(({ code }) => code), `${length}`).to.equal('E_PARAMETER')
  })
})
