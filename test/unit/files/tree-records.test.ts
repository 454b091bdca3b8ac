import { mkdtempSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { RecordFile, type Known, type Listing } from '../../../node/files/trees/records.ts'

describe('the record of a tree', () => {
  let home: string
  const open = () => new RecordFile({ env: { XDG_STATE_HOME: home }, node: '' }, 'read', home)
  const entry = (cid: string): Known => ({ type: 'file', cid, size: 1, stamp: cid })
  const files = Array.from({ length: 64 }, (_, n): [string, Known] => [`${n}`, entry(`${n}`)])
  const first: Listing = new Map([['', entry('first')], ...files])

  /** Loads the record now, and returns the step that gives it a new root, changes one file and removes another. */
  function prepare(root: string, changed: string, removed: string): () => boolean {
    const file = open()
    const { entries } = file.load()!
    const rows = ['', changed].map((path): [string, Known] => [path, entry(root)])
    return () => file.amend(entries, rows, [removed])
  }

  beforeEach(async () => {
    home = mkdtempSync(join(tmpdir(), 'kairos-records-'))
    await open().save({ entries: first, others: [] })
  })
  afterEach(() => rmSync(home, { recursive: true }))

  it('takes only one of two amendments of the same tree', () => {
    for (const amend of [prepare('one', '1', '2'), prepare('other', '3', '4')]) expect(amend()).to.equal(true)
    const expected = new Map([...first, ['', entry('one')], ['1', entry('one')]])
    expected.delete('2')
    expect(open().load()!.entries).to.deep.equal(expected)
  })

  it('asks to be written anew when its amendments have grown', () => {
    expect([1, 2, 3].map((n) => prepare(`root ${n}`, `${n}`, `1${n}`)())).to.deep.equal([true, true, false])
  })

  it('ignores an amendment that a kill has torn, and takes none behind it', () => {
    prepare('one', '1', '2')()
    const directory = join(home, 'kairos', 'trees')
    const [file] = readdirSync(directory).flatMap((name) => (name.endsWith('.read') ? join(directory, name) : []))
    truncateSync(file!, statSync(file!).size - 5)
    expect(open().load()!.entries).to.deep.equal(first)
    expect(prepare('other', '3', '4')()).to.equal(false)
  })
})
