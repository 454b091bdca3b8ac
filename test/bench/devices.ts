import { spawnSync } from 'node:child_process'
import { globSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import type { Report } from './figure.ts'

/** Measures the size of the example firmware, and of the appliance's images and the Windows installer if they have been built. */
export async function benchDevices(): Promise<Report> {
  const parts = [firmware(), images(), installer()]
  return { figures: parts.flatMap(({ figures }) => figures), remarks: parts.flatMap(({ remarks }) => remarks) }
}

function firmware(): Report {
  const { stdout } = spawnSync(process.execPath, [join(ROOT, 'wasm/build/firmware.ts')], { encoding: 'utf8' })
  const [, flash, ram] = /(\d+) bytes of flash, (\d+) bytes of RAM/.exec(stdout) ?? []
  if (flash === undefined)
    return { figures: [], remarks: ['The firmware was not built: `npm run build:firmware` says why.'] }
  const figures = [
    { name: 'firmware for a Cortex-M4: flash', value: Number(flash) / 1000, unit: 'kB', target: '≤ 32' },
    { name: 'firmware for a Cortex-M4: RAM besides the stack', value: Number(ram) / 1000, unit: 'kB', target: '≤ 16' },
  ]
  return { figures, remarks: [] }
}

function images(): Report {
  const folder = join(ROOT, '.kairos/image')
  const figures = globSync('*.raw.zst', { cwd: folder }).map((file) => ({
    name: `the image ${basename(file, '.raw.zst')}, compressed`,
    value: statSync(join(folder, file)).size / 1e6,
    unit: 'MB',
    target: '≤ 300',
  }))
  return { figures, remarks: figures.length > 0 ? [] : ['No image was measured: run `npm run build:image` first.'] }
}

function installer(): Report {
  const figures = globSync(join(ROOT, '.kairos/windows/kairos-*-setup.exe')).map((file) => ({
    name: `the Windows installer ${basename(file)}`,
    value: statSync(file).size / 1e6,
    unit: 'MB',
    target: '≤ 70',
  }))
  return {
    figures,
    remarks: figures.length > 0 ? [] : ['No installer was measured: run `npm run build:windows` first.'],
  }
}
