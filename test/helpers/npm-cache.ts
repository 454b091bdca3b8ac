import { createRequire } from 'node:module'
import { join } from 'node:path'
import { installTool } from '../../wasm/build/npm-tool.ts'

export { CACHE, installOnce } from '../../wasm/build/npm-tool.ts'

/** Installs a tool that a folder of `test/tools/on-demand` pins. @returns the folder that has its `node_modules` */
export function installOnDemand(name: string): Promise<string> {
  return installTool(join(import.meta.dirname, '../tools/on-demand', name))
}

/** Loads a package that is installed in `folder`. */
export function loadFrom(folder: string, name: string): any {
  return createRequire(join(folder, 'package.json'))(name)
}
