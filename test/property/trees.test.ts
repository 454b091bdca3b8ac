import assert from 'node:assert/strict'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import { usageOf } from '../../node/app/library/node/stored.ts'
import { addEntries, kuboLayout, localEntries } from '../../node/files/content/index.ts'
import { settledStamp } from '../../node/base/storage/stamps.ts'
import { foundMesh, type KairosNode } from '../../node/index.ts'
import { rounds } from '../helpers/seeds.ts'
import { needs } from '../helpers/systems.ts'
import { until } from '../helpers/until.ts'

const path = fc.array(fc.constantFrom('a', 'b', 'é'), { minLength: 1, maxLength: 3 }).map((names) => names.join('/'))
const kind = fc.constantFrom(
  'write',
  'write',
  'same size',
  'same size and time',
  'swap',
  'remove',
  'move',
  'mkdir',
  'link',
  'chmod',
)
const edit = fc.record({ kind, path, other: path, size: fc.constantFrom(0, 1, 7, 7, 300_000), byte: fc.nat(255) })
/** Files that have settled are skipped, and those that were written just now are not, so both must occur. */
const step = fc.record({ edits: fc.array(edit, { maxLength: 5 }), settles: fc.boolean(), updates: fc.boolean() })
const layout = fc.constantFrom({}, {}, { cidVersion: 0 }, { chunker: 'size-65536' }, { preserveMode: true })

function apply(root: string, { kind, path, other, size, byte }): void {
  const [file, second] = [join(root, path), join(root, other)]
  const files = Object.keys(contentsOf(root)).filter((name) => fs.lstatSync(join(root, name)).isFile())
  const existing = files.length === 0 ? undefined : join(root, files[byte % files.length]!)
  const clear = (place: string): void => {
    for (let above = dirname(place); above !== root; above = dirname(above))
      if (fs.existsSync(dirname(above)) && lstat(above)?.isDirectory() === false) fs.rmSync(above)
    fs.mkdirSync(dirname(place), { recursive: true })
    fs.rmSync(place, { recursive: true, force: true })
  }
  if (['write', 'mkdir', 'link', 'remove'].includes(kind)) clear(file)
  if (kind === 'write') fs.writeFileSync(file, Buffer.alloc(size, byte))
  else if (kind === 'mkdir') fs.mkdirSync(file)
  else if (kind === 'link') fs.symlinkSync(`nowhere/${other}`, file)
  else if (kind === 'move' && lstat(file) && !`${second}/`.startsWith(`${file}/`) && !file.startsWith(`${second}/`)) {
    clear(second)
    fs.renameSync(file, second)
  } else if (kind === 'chmod' && existing) fs.chmodSync(existing, byte % 2 ? 0o755 : 0o640)
  else if (/same|swap/.test(kind) && existing) {
    const bytes = fs.readFileSync(existing).map((old) => old + 1)
    // A whole second can be set exactly, so the next such edit keeps the time to the nanosecond.
    const written = kind === 'swap' ? `${root}.new` : existing
    fs.writeFileSync(written, bytes)
    if (kind !== 'same size') fs.utimesSync(written, 1e9, 1e9)
    fs.renameSync(written, existing)
  }
}

function lstat(file: string) {
  try {
    return fs.lstatSync(file)
  } catch {
    return undefined
  }
}

function contentsOf(root: string, withModes = false): Record<string, string> {
  const names = fs.readdirSync(root, { recursive: true }) as string[]
  const describe = (file: string, stats = fs.lstatSync(file)): string => {
    if (stats.isSymbolicLink()) return `-> ${fs.readlinkSync(file)}`
    const bytes = stats.isFile() ? fs.readFileSync(file) : undefined
    return `${withModes ? stats.mode : ''} ${bytes ? `${bytes.length} × ${bytes[0] ?? ''}` : 'directory'}`
  }
  return Object.fromEntries(names.map((name) => [name, describe(join(root, name))]))
}

async function freshCid(root: string, options): Promise<string> {
  const files = { recursive: true, wrap: false, hidden: true, dereference: false, note() {} }
  const entries = localEntries([root], { ...files, hasAttributes: options.preserveMode })
  const target = { store: { put: async (cid) => cid }, signal: new AbortController().signal }
  const rows = addEntries(entries, { wrapWithDirectory: false, layout: kuboLayout(options) }, target)
  return (await Array.fromAsync(rows)).at(-1)!.cid
}

describe('a tree that is edited at random', () => {
  const state = process.env['XDG_STATE_HOME']
  let [folder, node]: [string, KairosNode] = [] as never
  before(async function () {
    needs(this, 'POSIX')
    folder = fs.mkdtempSync(join(tmpdir(), 'kairos-trees-'))
    process.env['XDG_STATE_HOME'] = folder
    node = await foundMesh({ path: join(folder, 'node'), name: 'desk', profile: 'test' })
  })
  after(async () => {
    await node?.stop()
    if (state === undefined) delete process.env['XDG_STATE_HOME']
    else process.env['XDG_STATE_HOME'] = state
    if (folder) fs.rmSync(folder, { recursive: true })
  })

  async function settle(): Promise<void> {
    fs.writeFileSync(join(folder, 'clock'), '.')
    const written = fs.statSync(join(folder, 'clock'))
    await until(() => settledStamp(written, Date.now()) !== '')
  }

  it('has the CID of a fresh reading, the same difference from both sides, and an equal copy after an update', async () => {
    let skipped = 0
    const property = fc.asyncProperty(
      layout,
      fc.array(step, { minLength: 3, maxLength: 6 }),
      async (options, steps) => {
        const root = fs.mkdtempSync(join(folder, 'tree-'))
        const [copy, source] = [`${root}.copy`, { path: root }]
        const onSummary = ({ changes: c }) => (skipped += c ? Math.max(0, c.unchanged - c.readFiles) : 0)
        const add = () => node.add(source, { ...options, pin: false, onSummary })
        for (const name of ['a/a', 'a/b', 'b/a/a'])
          apply(root, { kind: 'write', path: name, other: '', size: 7, byte: name.length })
        let last = await add()
        await node.get(last, copy)
        for (const { edits, settles, updates } of steps) {
          for (const one of edits) apply(root, one)
          if (settles) await settle()
          const ofDirectory = await node.diff(last, source)
          const cid = await add()
          assert.equal(cid, await freshCid(root, options))
          const paths = (rows) => [...new Set(rows.flatMap((row) => [row.path, row.from ?? row.path]))].sort()
          if (!options.preserveMode) assert.deepEqual(paths(ofDirectory), paths(await node.diff(last, cid)))
          assert.deepEqual(await node.diff(cid, source), [])
          last = cid
          if (!updates) continue
          const { kept, localOnly } = await node.updateCopy(cid, copy)
          assert.deepEqual([kept, localOnly], [[], []])
          assert.deepEqual(contentsOf(copy, options.preserveMode), contentsOf(root, options.preserveMode))
        }
      },
    )
    await fc.assert(property, { numRuns: rounds(40, 4) })
    assert.ok(skipped > 0, 'no file was skipped')
  })

  it('reports the progress of each step to the library’s caller, up to its end', async () => {
    const root = fs.mkdtempSync(join(folder, 'tree-'))
    const [copy, source, name] = [`${root}.copy`, { path: root }, 'watched']
    for (let at = 0; at < 70; at++) fs.writeFileSync(join(root, `${at}`), `file ${at}`.padEnd(1000))
    async function lastOf(work: (options: object) => Promise<unknown>) {
      const last = {}
      await work({ onProgress: (progress) => (last[progress.step] = progress) })
      return last as Record<string, { done: number; total?: number; holder?: string }>
    }
    const added = await lastOf((options) => node.add(source, { ...options, name, wait: true }))
    assert.ok(added.scan.done > 0 && added.send.done >= 70_000)
    assert.ok((await lastOf((options) => node.get(name, copy, options))).receive.done >= 70_000)
    for (const file of ['1', '2']) fs.writeFileSync(join(root, file), `new ${file}`.padEnd(1000))
    const compared = await lastOf((options) => node.diff(name, source, options))
    assert.ok(compared.compare.done >= 2000)
    assert.equal(compared.diff.done, 2)
    await node.add(source, { name, wait: true })
    const { receive } = await lastOf((options) => node.updateCopy(name, copy, options))
    assert.deepEqual(receive, { step: 'receive', done: 2000, total: 2000 })
    const { verify } = await lastOf((options) => node.verifyCopies(name, { ...options, at: 1 }))
    assert.deepEqual(verify, { step: 'verify', done: 71, total: 71, holder: 'desk' })
    // A node reports on `du` only after it has worked for a while, so these rows stand in for a large store.
    const rows = () => [...[1, 2].map((pins) => ({ type: 'progress', pins, totalPins: 2 })), { type: 'total' }]
    const { measure } = await lastOf((options) => usageOf({ rows } as never, name, options))
    assert.deepEqual(measure, { step: 'measure', done: 2, total: 2 })
  })

  it('loses no local edit in an update', async () => {
    const edits = fc.array(edit, { minLength: 1, maxLength: 6 })
    const property = fc.asyncProperty(edits, edits, edits, async (first, theirs, ours) => {
      const root = fs.mkdtempSync(join(folder, 'tree-'))
      const copy = `${root}.copy`
      for (const one of first) apply(root, one)
      await node.get(await node.add({ path: root }, { pin: false }), copy)
      const got = contentsOf(copy)
      for (const one of theirs) apply(root, one)
      for (const one of ours) apply(copy, one)
      const work = Object.entries(contentsOf(copy)).filter(([name, text]) => got[name] !== text)
      const { kept } = await node.updateCopy(await node.add({ path: root }, { pin: false }), copy)
      const updated = contentsOf(copy)
      for (const [name, text] of work) assert.equal(updated[name], text, name)
      for (const [name, text] of Object.entries(contentsOf(root)))
        if (!kept.some((one) => `${name}/`.startsWith(`${one}/`))) assert.equal(updated[name], text, name)
    })
    await fc.assert(property, { numRuns: rounds(150, 10) })
  })
})
