import { mkdir, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const LIBRARY = fileURLToPath(new URL('../../../node_modules/node-datachannel', import.meta.url))

/** Puts the library where the command of `kairos doctor` installs it. */
export async function installWebRtc(root: string): Promise<void> {
  await mkdir(join(root, 'engines/node_modules'), { recursive: true, mode: 0o700 })
  await symlink(LIBRARY, join(root, 'engines/node_modules/node-datachannel'), 'junction')
}
