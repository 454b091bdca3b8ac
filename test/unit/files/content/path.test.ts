import { expect } from 'chai'
import { base16 } from 'multiformats/bases/base16'
import { base36 } from 'multiformats/bases/base36'
import { base58btc } from 'multiformats/bases/base58'
import { checkName, parsePath } from '../../../../protocols/shared/content-path.ts'
import { codeThrown } from '../../../helpers/content/content-node.ts'

const CID_TEXT = 'bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'

describe('content paths', () => {
  it('are a CID and names, with or without /ipfs/', () => {
    for (const text of [`${CID_TEXT}/a/b c`, `/ipfs/${CID_TEXT}/a/b c/`, `ipfs/${CID_TEXT}//a/b c`]) {
      const { root, segments } = parsePath(text)
      expect([root.toString(), ...segments], text).to.deep.equal([CID_TEXT, 'a', 'b c'])
    }
  })

  it('are taken as links, and with the CID in any spelling', () => {
    const cid = parsePath(CID_TEXT).root
    for (const spelled of [CID_TEXT.toUpperCase(), cid.toString(base16), cid.toString(base36), cid.toString(base58btc)])
      expect(parsePath(`/ipfs/${spelled}/a`).root.toString(), spelled).to.equal(CID_TEXT)
    const links = [
      `ipfs://${CID_TEXT}/a%20b?filename=x`,
      `https://ipfs.io/ipfs/${CID_TEXT}/a%20b#top`,
      `https://${CID_TEXT}.ipfs.dweb.link/a%20b`,
    ]
    for (const link of links) {
      const { root, segments } = parsePath(link)
      expect([root.toString(), ...segments], link).to.deep.equal([CID_TEXT, 'a b'])
    }
    expect(parsePath(`https://${CID_TEXT}.ipfs.localhost:8080`).segments).to.deep.equal([])
  })

  it('refuse what is no CID', async () => {
    for (const text of ['', 'a/b', `${CID_TEXT}x/a`, '/etc/passwd']) {
      expect(await codeThrown(async () => parsePath(text)), text).to.equal('E_CID_INVALID')
    }
  })
})

describe('names from a directory', () => {
  it('may hold anything that is one step down', () => {
    for (const name of ['a', '.hidden', '..a', 'a b', 'ü', '^', '-rf', '~', 'CON', 'a\\b'])
      expect(checkName(name)).to.equal(name)
  })

  it('may not lead out of it', async () => {
    for (const name of ['', '.', '..', 'a/b', '/', '../x', '..\\b', 'a\0b']) {
      expect(await codeThrown(async () => checkName(name)), JSON.stringify(name)).to.equal('E_PATH_UNSAFE')
    }
  })
})
