import { applyBlock, checkBlock, openBlock } from '../../../consensus/chain/index.ts'
import { buildExport } from '../../../consensus/light/build-export.ts'
import { verifyExport } from '../../../consensus/light/index.ts'
import { verifyBytes } from '../../../protocols/shared/signature.ts'
import { largeMesh } from '../../unit/consensus/chain/large-mesh.ts'
import { TestChain } from '../../unit/consensus/light/record.ts'
import { quantile, type Figure } from '../figure.ts'
import { freshSync } from './mesh-sync.ts'

const EPOCHS = 3_000
const LIGHT_EPOCHS = 200
const THOUSAND_TIMES = 9

/** What an epoch costs those who check it: a validator, a stranger, and a node that starts fresh. */
export async function recordFigures(): Promise<Figure[]> {
  const record = new TestChain()
  while (record.state.height < EPOCHS) record.advance()
  return [thousandReports(), ...(await light(record)), await freshSync(record)]
}

function thousandReports(): Figure {
  const mesh = largeMesh()
  const reports = mesh.nodes.map((node, at) => mesh.report(node, [2 ** 29, at * 1000]))
  mesh.advance({ holds: () => reports })
  const { bytes } = mesh.build()
  const taken = Array.from({ length: THOUSAND_TIMES }, () => {
    const began = performance.now()
    const block = openBlock(bytes)
    if (typeof block === 'string' || checkBlock(mesh.state, block, mesh.ports) !== undefined) throw new Error('invalid')
    applyBlock(mesh.state, block)
    return performance.now() - began
  })
  const name = `epoch of ${reports.length} reports: each verified, all recomputed`
  return { name, value: quantile(taken, 0.5), unit: 'ms', target: '≤ 300' }
}

async function light(record: TestChain): Promise<Figure[]> {
  const files: Uint8Array[] = []
  for (let height = 2; height < LIGHT_EPOCHS; height++) files.push(await buildExport(record, height))
  const trust = { mesh: record.mesh, now: record.state.time }
  const each = (verifier: typeof verifyBytes | undefined): number => {
    const taken = files.map((file) => {
      const began = performance.now()
      verifyExport(file, { ...trust, verify: verifier })
      return performance.now() - began
    })
    return quantile(taken, 0.5)
  }
  return [
    {
      name: 'light verification of an exported epoch, eight validators, in Node',
      value: each(verifyBytes),
      unit: 'ms',
      target: '≤ 5',
    },
    { name: 'light verification of the same as a page does it', value: each(undefined), unit: 'ms' },
  ]
}
