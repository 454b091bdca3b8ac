// A drive may be mounted after the service manager has started its node.
import { existsSync, readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join, sep } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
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

/** Finds a directory outside the node's own that the node has used, and that its configuration still names. */
export async function missingDirectory(paths: Paths, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const absent = (JSON.parse(await readList(paths)) as string[]).filter(isVacant)
  if (absent.length === 0) return undefined
  const { loadConfig } = await import('../config/node-config.ts')
  const { config } = await loadConfig({ path: paths.config, env })
  const used = applyConfiguredPaths(paths, config)
  // A mount point is empty without its drive, but a journal may be switched off and a relay keeps no content.
  const mayBeEmpty = [used.memory, ...(config.node.role === 'relay' ? [used.blocks] : [])]
  return absent.find((path) => outsideOf(used).includes(path) && !(mayBeEmpty.includes(path) && existsSync(path)))
}

const isVacant = (path: string): boolean => !existsSync(path) || readdirSync(path).length === 0

/** @throws {CodedError} E_STORAGE_UNWRITABLE */
export async function requireDrives(paths: Paths, env: NodeJS.ProcessEnv): Promise<void> {
  const path = await missingDirectory(paths, env).catch(() => undefined)
  if (path !== undefined)
    throw new CodedError('E_STORAGE_UNWRITABLE', `the data that this node kept in ${path} is missing`, {
      hint: 'mount its drive. If the drive is gone for good, `kairos run` starts the node without that data',
    })
}

/** Says which directory the node must wait for, if any. */
export async function obstacleOf(paths: Paths, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  if (lacksNode(paths)) return `there is no node in ${paths.root}; waiting for its drive`
  const path = await missingDirectory(paths, env)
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
