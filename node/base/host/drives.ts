// A drive may be mounted after the service manager has started its node.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { sleep } from '../../../protocols/shared/pause.ts'
import { applyConfiguredPaths, type Paths } from '../config/paths.ts'
import { writeFileDurable } from '../storage/files.ts'
import { lockHolder } from '../storage/lock.ts'

const LOOK_MS = 1000

/** Lists the directories outside the node's own that it has used, which tells a missing one from a new one. */
const listOf = ({ root }: Paths): string => join(root, 'outside.json')
const readList = (paths: Paths): Promise<string> => readFile(listOf(paths), 'utf8').catch(() => '[]')
const outsideOf = ({ root, data, blocks, memory }: Paths): string[] =>
  [data, blocks, memory].filter((path) => !path.startsWith(root + sep))

/** Call this when the directories exist. */
export async function noteDrives(paths: Paths): Promise<void> {
  const text = JSON.stringify(outsideOf(paths))
  // A full disk must not stop the start.
  if (text !== (await readList(paths))) await writeFileDurable(listOf(paths), text).catch(() => undefined)
}

export const lacksNode = ({ key, genesis }: Paths): boolean => !existsSync(key) && !existsSync(genesis)

/** Says which directory the node must wait for, if any. */
export async function obstacleOf(paths: Paths, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  if (lacksNode(paths)) return `there is no node in ${paths.root}; waiting for its drive`
  const missing = (JSON.parse(await readList(paths)) as string[]).filter((path) => !existsSync(path))
  if (missing.length === 0) return undefined
  const { loadConfig } = await import('../config/node-config.ts')
  const used = outsideOf(applyConfiguredPaths(paths, (await loadConfig({ path: paths.config, env })).config))
  const path = missing.find((one) => used.includes(one))
  return path && `${path} is missing; waiting for its drive. If it is gone for good, run \`kairos run\` once`
}

/** Waits until the node's directories are there, and creates nothing. Any other fault is left for the start to report. */
export async function awaitDrives(
  paths: Paths,
  { env, signal, note }: { env: NodeJS.ProcessEnv; signal: AbortSignal; note(text: string): void },
): Promise<void> {
  for (let said: string | undefined; ; await sleep(LOOK_MS, signal)) {
    const obstacle = await obstacleOf(paths, env).catch(() => undefined)
    // The key also appears while `init` or `join` is still at work.
    if (obstacle === undefined && (said === undefined || (await lockHolder(paths.lock)) === undefined)) return
    if (obstacle !== undefined && obstacle !== said) note((said = obstacle))
  }
}
