import { existsSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { buildImage, buildProgram, ensureKeys, PACKAGE_VERSION, type ImageOptions } from './build.ts'
import { DEFAULT_CACHE, missing, ROOT } from './tools.ts'

const DEFAULT_KEYS = join(process.env['XDG_CONFIG_HOME'] || join(homedir(), '.config'), 'kairos-image')
/** A partition's name has 36 characters, of which `kairos_` takes seven. */
const VERSION = /^(?=.{1,29}$)\d+\.\d+\.\d+(-[\dA-Za-z.]+)?$/
const USAGE = `Usage: npm run build:image -- [options]

Builds the disk image of the appliance, and the file that updates an installed one (docs/extras/appliance.md).

  --kiosk          show the page full screen
  --version X.Y.Z  the version of the image; by default ${PACKAGE_VERSION}
  --keys DIR       the Secure Boot key, which the first build creates; by default ${DEFAULT_KEYS}
  --extra DIR      files to lay over the root, such as firmware; may be repeated
  --output DIR     by default .kairos/image
  --cache DIR      downloads, which are kept for a day; by default ${DEFAULT_CACHE}`

/** @returns undefined for `--help` */
function readOptions(): ImageOptions | undefined {
  const { values } = parseArgs({
    options: {
      kiosk: { type: 'boolean' },
      version: { type: 'string', default: PACKAGE_VERSION },
      keys: { type: 'string', default: DEFAULT_KEYS },
      extra: { type: 'string', multiple: true, default: [] },
      output: { type: 'string', default: join(ROOT, '.kairos/image') },
      cache: { type: 'string', default: DEFAULT_CACHE },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help === true) return undefined
  // npm changes to the checkout before it runs a script.
  const path = (given: string) => resolve(process.env['INIT_CWD'] ?? '.', given)
  const { version } = values
  if (!VERSION.test(version))
    throw new Error(`--version ${version} must look like 1.2.3 or 1.2.3-rc.1, and have at most 29 characters.`)
  const extras = values.extra.map(path)
  const absent = extras.find((folder) => !existsSync(folder) || !statSync(folder).isDirectory())
  if (absent !== undefined) throw new Error(`--extra ${absent} is not a folder.`)
  const variant = values.kiosk === true ? 'kiosk' : 'plain'
  return { variant, version, extras, keys: path(values.keys), output: path(values.output), cache: path(values.cache) }
}

function build(options: ImageOptions): void {
  const lacking = missing()
  if (lacking.length > 0) throw new Error(`No image was built. This machine lacks:\n  ${lacking.join('\n  ')}`)
  if (ensureKeys(options.keys))
    console.error(
      `created a Secure Boot key in ${options.keys}. Back it up: machines accept only updates that it signs.`,
    )
  buildProgram()
  const { disk, compressed, update } = buildImage(options)
  const megabytes = (file: string) => `${Math.ceil(statSync(file).size / 1e6)} MB`
  console.log(`disk image  ${disk}`)
  console.log(`compressed  ${compressed}, ${megabytes(compressed)}`)
  console.log(`update      ${update}, ${megabytes(update)}`)
}

try {
  const options = readOptions()
  if (options === undefined) console.log(USAGE)
  else build(options)
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
}
