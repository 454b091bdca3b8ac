import { eventually } from '../../helpers/processes.ts'
import type { Cases, Scene } from '../scene.ts'

const TABLE = 'time,value\n2025-01-31 12:00,20.5\n2025-01-31 13:00,21\n'

/** A new signal hands in its first root in the background. Until then the cell has no record of it. */
export async function kept(scene: Scene): Promise<string> {
  const name = scene.name()
  await scene.did('signal', 'add', name, '--push', '--level', '--slot', '1h', '--keep', '1d')
  await eventually('the cell has a record of the signal', async () => {
    const { pins } = JSON.parse(await scene.did('pin', 'ls', '--name', `readings/${name}/`, '--json'))
    return pins.length > 0
  })
  return name
}

async function filled(scene: Scene): Promise<string> {
  const name = await kept(scene)
  await scene.did('signal', 'import', name, await scene.file(TABLE))
  return name
}

const saving = async (scene: Scene): Promise<string[]> => [await filled(scene), '-o', await scene.file()]

export const CASES: Cases = {
  'signal import': {
    args: async (s) => [await kept(s), await s.file(TABLE)],
    says: /imported 2 readings/,
    has: 'readings',
  },
  'signal export': { args: saving, says: /^saved /, has: 'bytes' },
  'signal series': { args: async (s) => [await filled(s)], says: /READINGS/, has: 'series' },
  'signal erase': {
    args: async (s) => [await filled(s), '--to', '2025-01-31T12:30Z', '--yes'],
    says: /^erased 1 reading of/,
    has: 'sites',
  },
  'signal prove': { args: saving, says: /^saved 2 readings of 1 site/, has: 'checkpoint' },
  'signal verify': {
    args: async (s) => [await s.saved('signal', 'prove', await filled(s))],
    says: /recorded by/,
    has: 'recordedByMs',
  },
}
