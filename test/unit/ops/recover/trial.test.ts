import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beginTrial, endTrial, finishSwap } from '../../../../node/mesh/cell/recovery/directory-swap.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('a node that asks its cell without its stores', () => {
  let root: string
  let cell: string
  const store = (name: string) => mkdir(join(cell, name), { recursive: true })

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'kairos-trial-'))
    cell = join(root, 'cell')
    await store('before')
  })
  afterEach(() => rm(root, { recursive: true }))

  it('keeps the new stores if a leader answers', async () => {
    await beginTrial(cell)
    await finishSwap(cell)
    await store('after')
    expect(await readdir((await endTrial(cell, true))!)).to.deep.equal(['before'])
    await finishSwap(cell)
    expect(await readdir(cell)).to.deep.equal(['after'])
  })

  it('gets its stores back if none answers', async () => {
    await beginTrial(cell)
    await store('after')
    await endTrial(cell, false)
    expect([await readdir(root), await readdir(cell)]).to.deep.equal([['cell'], ['before']])
  })

  inFull.it('gets its stores back at the next start if the command has died', async () => {
    const module = new URL('../../../../node/mesh/cell/recovery/directory-swap.ts', import.meta.url)
    execFileSync(process.execPath, ['-e', `import('${module}').then((m) => m.beginTrial(process.argv[1]))`, cell])
    await store('after')
    await finishSwap(cell)
    expect(await readdir(cell)).to.deep.equal(['before'])
  })
})
