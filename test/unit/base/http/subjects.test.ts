import { expect } from 'chai'
import { subjectOf, subjectParameters } from '../../../../node/base/http/subject.ts'
import { DEEDS } from '../../../../node/records/journal/deeds.ts'
import { ROUTES } from '../../../helpers/api/routes.ts'

/** Calls whose parameters name no single thing. */
const UNNAMED = {
  '/api/v1/backup': 'the node itself',
  '/api/v1/backup/stored': 'the node itself',
  '/api/v1/leave': 'the node itself',
  '/api/v1/repo/verify': 'the whole store',
  '/api/v1/state/import': 'the whole pinset',
  '/api/v1/names/import': 'many names',
  '/api/v1/glyphs/add': 'the CID in its answer',
}
const route = (path) => ROUTES.find((one) => one.path === `/api/v1/${path}`)

describe('the subject of a call in the journal', () => {
  it('is known for every route that changes something and has parameters', () => {
    const noted = ROUTES.filter(
      ({ policy, isUnnoted, params }) => policy === 'admin' && !isUnnoted && Object.keys(params.shape).length > 0,
    )
    const lacking = noted.filter(
      (one) => one.subject === undefined && subjectParameters(one).length === 0 && !(one.path in UNNAMED),
    )
    expect(
      lacking.map(({ path }) => path),
      'give these routes a `subject`',
    ).to.deep.equal([])
    for (const one of noted) expect(Object.keys(one.params.shape), one.path).to.include.members(subjectParameters(one))
  })

  it('follows words for what was done, and looking is not recorded unless it hands out a key or begins a recovery', () => {
    const noted = ROUTES.filter(({ policy, isUnnoted }) => policy === 'admin' && !isUnnoted)
    const keyOf = ({ method, path }) => `${/GET|POST/.test(method) ? '' : `${method} `}${path.replace('/api/v1/', '')}`
    expect(Object.keys(DEEDS)).to.have.members(noted.map(keyOf))
    expect(noted.filter(({ method }) => method === 'GET').map(keyOf)).to.have.members(['names/key', 'recovery/request'])
  })

  it('is what the call changes, and never a secret', () => {
    expect(subjectOf(route('pins/rm'), { path: 'bafy' }, undefined)).to.equal('bafy')
    expect(subjectOf(route('pins/add'), { path: 'bafy', name: 'photos' }, 'bafy')).to.equal('bafy')
    expect(subjectOf(route('pins/update'), { from: 'a', to: 'b' }, 'b')).to.equal('a b')
    expect(subjectOf(route('names/set'), { name: 'site', cid: 'bafy' }, 'bafy')).to.equal('site bafy')
    expect(subjectOf(route('names/publish'), { name: 'site', key: 'secret' }, 'bafy')).to.equal('site')
    expect(subjectOf(route('add'), { name: 'file' }, 'bafy')).to.equal('bafy')
    expect(subjectOf(route('glyphs/add'), { glyph: {} }, 'bafy')).to.equal('bafy')
  })
})
