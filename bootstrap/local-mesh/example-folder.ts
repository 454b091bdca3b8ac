import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../../protocols/shared/errors.ts'
import { kairos } from './cli.ts'
import type { PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const NAME = 'example-folder'
const NOTE = 'Change this file, or add others. The operator beta keeps a copy that it cannot read.\n'

/** Keeps a private folder of one node at another operator. It never rejects, because the mesh works without the folder. */
export async function keepExampleFolder(
  owner: PlacedNode,
  host: PlacedNode,
  root: string,
  signal: AbortSignal,
): Promise<void> {
  try {
    if ((await kairos(owner.path, ['folder', 'ls', '--json'], signal)).includes(`"${NAME}"`)) return
    const directory = join(root, NAME)
    await mkdir(directory, { recursive: true })
    await writeFile(join(directory, 'note.txt'), NOTE, { flag: 'wx' }).catch(() => undefined)
    await kairos(host.path, ['host', 'allow', owner.cell, '--space', '100MiB'], signal)
    const added = await kairos(owner.path, ['folder', 'add', directory, '--with', host.cell, '--json'], signal)
    const { recoveryKey } = JSON.parse(added) as { recoveryKey: string }
    await writeFile(`${directory}.key`, `${recoveryKey}\n`, { mode: 0o600 })
  } catch (error) {
    if (!signal.aborted) say(`the example folder is not kept: ${messageOf(error)}`)
  }
}
