import { RealCell } from '../../helpers/cell/cell.ts'
import { BIN } from '../../helpers/kairos.ts'
import type { Bench } from '../figure.ts'
import { plantPins } from '../content/pins-planted.ts'

const PINS = 100_000

/** `kairos cell recover` as a process of its own, and the start of the node after it. */
export const benchRecover: Bench = async () => {
  const cell = await RealCell.open({ apart: true })
  try {
    await cell.found('a')
    await cell.voters(1)
    await cell.end('a')
    await plantPins(cell, PINS)
    const began = performance.now()
    const said = await cell.stage.did('a', ['cell', 'recover', '--yes', '--json'], { bin: BIN })
    const recovered = performance.now()
    if ((JSON.parse(said) as { pins: number }).pins < PINS) throw new Error(`pins are missing: ${said}`)
    await cell.run('a')
    await cell.members('a')
    return [
      { name: 'cell recover with 100 000 pins', value: (recovered - began) / 1000, unit: 's', target: '≤ 30' },
      {
        name: 'first start after it, until the cell answers',
        value: (performance.now() - recovered) / 1000,
        unit: 's',
      },
    ]
  } finally {
    await cell.close()
  }
}
