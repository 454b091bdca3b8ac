import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { place, prepare } from '../../../bootstrap/local-mesh/prepare.ts'

describe('the local mesh, started again', () => {
  it('keeps the data of all others when the directory of one node is gone, and says what to do', async () => {
    const root = await mkdtemp(join(tmpdir(), 'k-local-'))
    try {
      const nodes = place(
        root,
        Array.from({ length: 18 }, (_, n) => 20_000 + n),
      )
      for (const { path } of nodes.slice(1)) {
        await mkdir(join(path, 'db'), { recursive: true })
        await writeFile(join(path, 'genesis'), '')
      }
      const options = { root, signal: new AbortController().signal }
      const error = await prepare(nodes, options).catch((thrown: unknown) => thrown)
      expect(error).to.include({ code: 'E_LOCAL_MESH' })
      expect((error as { hint: string }).hint)
        .to.include(nodes[0]!.path)
        .and.include('--fresh')
      for (const { path } of nodes.slice(1)) expect(existsSync(join(path, 'db'))).to.equal(true)
    } finally {
      await rm(root, { recursive: true })
    }
  })
})
