import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { installBinaryen } from '../../wasm/build/tools.ts'

/** The first use installs it, so a test that imports this file does not belong in the tier `quick`. */
export const { default: binaryen } = await import(pathToFileURL(join(await installBinaryen(), 'index.js')).href)
