import assert from 'node:assert/strict'
import { cpSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { resolvePaths } from '../../../../node/base/config/paths.ts'
import { findStoreFaults, giveUpStores, markStores } from '../../../../node/base/storage/own-stores.ts'
import { forgetStores } from '../../../../node/base/storage/store-marks.ts'
import { needs } from '../../../helpers/systems.ts'

const DATABASES = ['db', 'cell/log', 'cell/state', 'cell/blocks', 'mesh/chain', 'mesh/wal', 'memory', 'blocks/index']
const PARTS = [...DATABASES, 'cell', 'mesh', 'blocks', 'blocks/packs']

describe('the marks of a node’s stores', () => {
  let [top, node] = ['', undefined as any]
  const at = (name: string) => join(top, 'node', name)
  const away = () => join(top, 'away')
  const faults = (init = node) => findStoreFaults(init).map(({ name, state }) => `${name} ${state}`)
  const withBlocksAt = (blocks: string) => ({ ...node, paths: { ...node.paths, blocks } })
  const fill = (directory: string) => {
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, 'CURRENT'), '')
  }
  const unmount = (name: string) => {
    renameSync(at(name), away())
    mkdirSync(at(name))
  }
  const mount = (name: string) => {
    rmSync(at(name), { recursive: true, force: true })
    renameSync(away(), at(name))
  }

  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'k-'))
    node = { paths: resolvePaths({ path: at('') }), role: 'full', peerId: 'ours' }
    for (const name of DATABASES) fill(at(name))
    mkdirSync(at('blocks/packs'))
  })
  afterEach(() => rmSync(top, { recursive: true }))

  it('takes an empty directory, or one with a note, for a missing disk', async () => {
    await markStores(node)
    for (const name of PARTS) {
      unmount(name)
      writeFileSync(at(`${name}/NOT-MOUNTED`), '')
      await markStores(node)
      assert.deepEqual(faults(), [`${name} missing`])
      mount(name)
    }
    assert.deepEqual(faults(), [])
  })

  it('takes packs that somebody has removed with a wildcard for lost packs, and not for a missing disk', async () => {
    writeFileSync(at('blocks/packs/0000000001.pack'), 'blocks')
    await markStores(node)
    for (const file of globSync('*', { cwd: at('blocks/packs') })) rmSync(at(`blocks/packs/${file}`))
    assert.deepEqual(faults(), [])
  })

  it('knows a link that leads nowhere, or to an empty directory, also in the place of an optional part', async function () {
    needs(this, 'POSIX')
    mkdirSync(away())
    symlinkSync(away(), at('folders'))
    await markStores(node)
    rmSync(away(), { recursive: true })
    assert.deepEqual(faults(), ['folders dangling'])
    mkdirSync(away())
    assert.deepEqual(faults(), ['folders missing'])
  })

  it('lets a person move any store away but the blocks, and survives a kill while the new one is made', async () => {
    await markStores(node)
    for (const name of PARTS) {
      renameSync(at(name), away())
      assert.deepEqual(faults(), name === 'blocks' ? ['blocks missing'] : [])
      mount(name)
    }
    rmSync(at('cell'), { recursive: true })
    await markStores(node)
    mkdirSync(at('cell/log'), { recursive: true })
    assert.deepEqual(faults(), [])
  })

  it('misses the drive of a released node that has run, but no store of a first start that was killed', async () => {
    unmount('blocks')
    assert.deepEqual(faults(), ['blocks missing'])
    assert.deepEqual(faults({ ...node, role: 'relay' }), [])
    rmSync(at(''), { recursive: true })
    mkdirSync(at(''))
    await markStores(node)
    mkdirSync(at('blocks'))
    fill(at('db'))
    assert.deepEqual(faults(), [])
  })

  it('accepts a store that an earlier release has made, and one whose mark or list is damaged', async () => {
    await markStores(node)
    rmSync(at('db'), { recursive: true })
    fill(at('db'))
    writeFileSync(at('blocks/packs/.owner'), '\0\0')
    assert.deepEqual(faults(), [])
    writeFileSync(at('stores.json'), '{')
    assert.deepEqual(faults(), [])
  })

  it('refuses the store of another node or of another kind, but follows a change of its own key', async () => {
    await markStores(node)
    await markStores((node = { ...node, peerId: 'new' }))
    assert.deepEqual(faults(), [])
    cpSync(at('memory/OWNER'), at('db/OWNER'))
    writeFileSync(at('blocks/OWNER'), JSON.stringify({ node: 'ours', store: 'blocks', edition: 0 }))
    assert.deepEqual(faults(), ['db foreign', 'blocks foreign'])
  })

  it('refuses a disk that returns after it was given up', async () => {
    await markStores(node)
    unmount('blocks')
    await giveUpStores(node, ['blocks'])
    assert.deepEqual(faults(), [])
    await markStores(node)
    mount('blocks')
    assert.deepEqual(faults(), ['blocks outdated'])
  })

  it('begins a store at a newly configured place only while the old one is still there', async () => {
    await markStores(node)
    assert.deepEqual(faults(withBlocksAt(join(top, 'disk'))), [])
    renameSync(at('blocks'), away())
    assert.deepEqual(faults(withBlocksAt(join(top, 'disk'))), ['blocks missing'])
    assert.deepEqual(faults(withBlocksAt(away())), [])
  })

  it('does not miss what a recovery has replaced', async () => {
    await markStores(node)
    await forgetStores(node.paths.root, [at('mesh')])
    unmount('mesh')
    assert.deepEqual(faults(), [])
  })
})
