import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { RealCell } from '../helpers/cell.ts'
import { startKairos } from '../helpers/kairos.ts'
import { quantile } from './figure.ts'

/** `kairos add FILE` as a person types it, beside a running node. @returns the median of the whole command, bytes/s */
export async function addCommandSpeed(bytes: number, rounds: number): Promise<number> {
  const cell = await RealCell.of(1, { apart: true })
  const { stage } = cell
  const speeds: number[] = []
  try {
    for (let round = 0; round < rounds; round++) {
      await writeFile(stage.path('file'), randomBytes(bytes), { flush: true })
      const began = performance.now()
      const { code, stderr } = await stage.watch(startKairos(['--path', stage.path('a'), 'add', stage.path('file')]))
        .end
      if (code !== 0) throw new Error(`not added: ${stderr}`)
      speeds.push((1000 * bytes) / (performance.now() - began))
    }
    return quantile(speeds, 0.5)
  } finally {
    await cell.close()
  }
}
