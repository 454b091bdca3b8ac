import { expect } from 'chai'
import { kindOfFile } from '../../../../../node/extras/app/page/browser/rooms/content/kinds.ts'
import { hrefOf, placeAt, placeOf, TOP } from '../../../../../node/extras/app/page/browser/rooms/content/places.ts'

describe('the addresses of the file browser', () => {
  it('lead back to their place, whatever its names contain', () => {
    for (const name of ['a b', '50%', '%41', 'what?', '#1', 'ü\n', 'all']) {
      const place = { source: 'folder', root: 'photos', path: [name, 'x'] } as const
      const { hash } = new URL(hrefOf(place), 'http://localhost')
      expect(placeOf(hash.slice(TOP.length))).to.deep.equal(place)
    }
  })

  it('mean the top if they name no place, and survive a stray percent sign', () => {
    for (const subpath of ['', '/', '/all', '/pin', '/other/x']) expect(placeOf(subpath), subpath).to.equal(undefined)
    expect(placeOf('/folder/photos/100%/')?.path).to.deep.equal(['100%'])
  })

  it('are made from the addresses that the node writes', () => {
    expect(hrefOf(placeAt('folder:photos/a b/c'))).to.equal('#/content/folder/photos/a%20b/c')
    expect(placeAt('@site/index.html')).to.deep.equal({ source: 'pin', root: '@site', path: ['index.html'] })
  })
})

describe('the kind of a file', () => {
  it('follows the last ending of its name, in any case', () => {
    const kinds = ['IMG.JPG', 'a.txt.gz', 'png', 'a.constructor'].map(kindOfFile)
    expect(kinds).to.deep.equal(['image', 'archive', 'file', 'file'])
  })
})
