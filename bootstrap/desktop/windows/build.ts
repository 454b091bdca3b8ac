// `npm run build:windows` makes the Windows installer in `.kairos/windows`.
import { spawnSync } from 'node:child_process'
import { globSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { BuildError, main, run, say } from '../../../wasm/build/run.ts'
import { iconAsIco, PACKAGE, ROOT, stageResources } from '../stage.ts'

const OUT = join(ROOT, '.kairos/windows')
const FILES = join(OUT, 'files')
/** NSIS writes paths of up to 259 characters. This leaves 100 for the directory of the installation. */
const MAX_PATH_CHARS = 159
const COMMAND = '@"%~dp0..\\node.exe" "%~dp0..\\app\\node\\bin.js" %*\r\n'

async function stage(): Promise<void> {
  const controller = join(import.meta.dirname, 'main.ts')
  const updateAdvice = 'run a newer installer of Kairos'
  await stageResources({ directory: FILES, system: 'win32-x64', platform: 'win32-x64', controller, updateAdvice })
  // Only this directory is on the PATH, so the installation does not hide another Node.
  mkdirSync(join(FILES, 'bin'))
  writeFileSync(join(FILES, 'bin/kairos.cmd'), COMMAND)
  writeFileSync(join(FILES, 'kairos.ico'), iconAsIco())
  const long = globSync('**', { cwd: FILES }).find((path) => path.length > MAX_PATH_CHARS)
  if (long !== undefined) throw new BuildError(`this path is too long for the installer: ${long}`)
}

await main('build:windows', async () => {
  if (process.platform === 'win32') throw new BuildError('the installer is built on Linux, for example in WSL')
  if (spawnSync('makensis', ['-VERSION']).status !== 0)
    throw new BuildError('makensis is missing: apt-get install nsis')
  mkdirSync(OUT, { recursive: true })
  say('Kairos')
  await run('npm', ['run', '--silent', 'build'], process.env, ROOT)
  await stage()
  say('the installer')
  const file = join(OUT, `kairos-${PACKAGE.version}-setup.exe`)
  const defines = { VERSION: PACKAGE.version, FILES, OUTPUT: `${file}.part` }
  const flags = Object.entries(defines).map(([name, value]) => `-D${name}=${value}`)
  await run('makensis', ['-V2', '-WX', '-INPUTCHARSET', 'UTF8', ...flags, join(import.meta.dirname, 'installer.nsi')])
  renameSync(`${file}.part`, file)
  process.stdout.write(`${file}\n`)
})
