import assert from 'node:assert/strict'
import { refuseIgnored } from '../../../../../node/extras/app/page/browser/phone/worker/ignored.ts'
import type { Entry } from '../../../../../node/extras/files/folders/format/listing.ts'

function upload(path: string, files: Record<string, string | Buffer>): Promise<void> {
  const top = Object.keys(files).map((name): [string, Entry] => [name, { kind: 'file', hash: name } as Entry])
  return refuseIgnored(path, top, async function* ({ hash }) {
    yield Buffer.from(files[hash]!)
  })
}

describe('an upload of a phone', () => {
  const RULES = {
    '.kairosignore': Buffer.from('\uFEFF*.tmp\r\n!keep.tmp\r\nbuild/\r\n', 'utf16le'),
    '.kairosignore.conflict-desk-1a2b3c4d': 'secret',
  }

  it('is refused if the rules or their conflict copy ignore the file or a directory above it', async () => {
    for (const path of ['a.tmp', 'x/build/y/a.jpg', 'x/secret'])
      await assert.rejects(upload(path, RULES), { code: 'E_FOLDER_IGNORED' }, path)
    for (const path of ['a.jpg', 'keep.tmp', 'build']) await upload(path, RULES)
  })

  it('is refused if the rules stop the sync of the devices', async () => {
    for (const rules of ['#'.repeat(65_537), Buffer.from('cl\u00E9', 'latin1')])
      await assert.rejects(upload('a.jpg', { '.kairosignore': rules }), { code: 'E_FOLDER_IGNORED' })
  })
})
