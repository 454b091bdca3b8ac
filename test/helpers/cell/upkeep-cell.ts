import { expect } from 'chai'
import { RealCell } from './cell.ts'

const TONE = {
  KAIROS_SIGNAL_SOURCE: 'synthetic',
  KAIROS_SIGNAL_RATE_HZ: '100',
  KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'tone',
}

/** Gives a suite the nodes `a`, `b` and `c`, which report a tone and also have the settings in `env`. */
export function upkeepCell(env: NodeJS.ProcessEnv) {
  let cell: RealCell
  const kairos = (node: string, ...args: string[]) => cell.stage.kairos(node, args)
  const did = (node: string, ...args: string[]) => cell.stage.did(node, args)
  const rows = async (node: string, ...args: string[]) =>
    (await did(node, ...args, '--json'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const refusal = async (node: string, ...args: string[]) => {
    const { code, stdout, stderr } = await kairos(node, ...args)
    expect(code, stdout + stderr).to.equal(5)
    return stdout + stderr
  }

  before(async () => {
    cell = await RealCell.of(3, { env: { ...TONE, ...env } })
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell?.close())

  return { cell: () => cell, kairos, did, rows, refusal }
}
