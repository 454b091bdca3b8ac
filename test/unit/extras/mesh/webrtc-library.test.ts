import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { loadLibrary } from '../../../../node/extras/mesh/webrtc/library.ts'

describe('the library of WebRTC', () => {
  function load(version: string) {
    const root = mkdtempSync(join(tmpdir(), 'kairos-webrtc-'))
    const folder = join(root, 'engines/node_modules/node-datachannel')
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ version }))
    writeFileSync(join(folder, 'index.js'), `exports.version = '${version}'`)
    try {
      return loadLibrary(root)
    } finally {
      rmSync(root, { recursive: true })
    }
  }

  it('is loaded in the versions that our releases have named and in their later patches, and in no other', () => {
    for (const version of ['0.33.4', '0.33.10', '0.34.0']) expect(load(version)).to.include({ version })
    for (const version of ['0.33.3', '0.35.0']) expect(() => load(version)).to.throw(`its version is ${version}`)
  })
})
