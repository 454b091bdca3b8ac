import { expect } from 'chai'
import { findChanges } from '../../../../../node/extras/files/folders/device/changes.ts'

type Commit = [writers: string, files: Record<string, string>]

/** A directory's reference is the text of its files. Each letter of `writers` is one commit. */
function historyOf(...commits: Commit[]) {
  const counters = {}
  const versions = commits.map(([writers, files], at) => {
    for (const writer of writers) counters[writer] = (counters[writer] ?? 0) + 1
    return { version: `v${at}`, at, tree: JSON.stringify(Object.entries(files)), counters: { ...counters } }
  })
  const list = async (ref: string) =>
    [...Map.groupBy(JSON.parse(ref), ([path]) => path.split('/')[0])].map(([name, files]) => {
      if (files[0][0] === name) return [name, { kind: 'file', hash: files[0][1], size: 1 }]
      const inner = files.map(([path, text]) => [path.slice(name.length + 1), text])
      return [name, { kind: 'directory', ref: JSON.stringify(inner) }]
    })
  return {
    reader: { list },
    tree: versions.at(-1).tree,
    page: async (until = Infinity) =>
      versions
        .filter(({ at }) => at <= until)
        .reverse()
        .slice(0, 2),
    open: async (wanted) => versions.find(({ version }) => version === wanted),
    nameOf: (peerId) => peerId,
  }
}

const find = (history, asked, limits?) =>
  findChanges(history, { path: '', deleted: false, ...asked }, new AbortController().signal, limits)
const linesOf = ({ changes }) =>
  changes.map(({ path, change, writer, version }) => `${path} ${change} ${writer?.name ?? '?'} ${version}`)

describe('the changes of a folder’s files', () => {
  const history = historyOf(
    ['a', { 'd/x': '1', 'd/y': 'y', back: 'b' }],
    ['ab', { 'd/x': '2', 'd/y': 'y' }],
    ['bb', { 'd/x': '3', 'd/y': 'y', back: 'b' }],
    ['a', { 'd/x': '3', z: 'y', back: 'b' }],
    ['b', { d: 'file', z: 'y', back: 'b' }],
  )
  const OF_X = ['d/x deleted b v3', 'd/x changed b v2', 'd/x changed ? v1', 'd/x present ? v0']

  it('name the writer only where the counters prove it, and the version that has the content', async () => {
    expect(linesOf(await find(history, { path: './d/x' }))).to.eql(OF_X)
  })

  it('list as deleted neither a moved file nor one that has come back', async () => {
    expect(linesOf(await find(history, { deleted: true }))).to.eql(['d/x deleted b v3'])
  })

  it('can be continued after a limit without a gap or a repetition', async () => {
    const lines = []
    for (let until; ;) {
      const found = await find(history, { path: 'd/x', until }, { rows: 1, searchMs: Infinity })
      lines.push(...linesOf(found))
      if (found.next === null) break
      until = Date.parse(found.next)
    }
    expect(lines).to.eql(OF_X)
  })

  it('are found beyond a version that cannot be read, which is reported', async () => {
    const open = (version) => (version === 'v2' ? Promise.reject(new Error('lost')) : history.open(version))
    const found = await find({ ...history, open }, { path: 'd/x' })
    expect([found.unreadable, linesOf(found)]).to.eql([1, OF_X.with(1, 'd/x changed ? v3')])
  })
})
