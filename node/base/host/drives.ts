// A drive may be mounted after the service manager has started its node.
import type { Config } from '../config/schema.ts'
import { existsSync, lstatSync } from 'node:fs'
import { join } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { applyConfiguredPaths, type Paths } from '../config/paths.ts'
import { peerIdOfKey } from '../sealing/node-key.ts'
import { lockHolder } from '../storage/lock.ts'
import { adviseOnStoreFaults, describeStoreFault, findStoreFaults, refuseStoreFaults } from '../storage/own-stores.ts'
import type { SurveyInit } from '../storage/store-survey.ts'

const LOOK_MS = 1000

export const lacksNode = ({ key, genesis }: Paths): boolean => !existsSync(key) && !existsSync(genesis)

/** Without its configuration a node would look for its stores in the default places. */
const findDanglingFile = ({ config, key }: Paths): string | undefined =>
  [config, key].find(
    (file) => !existsSync(file) && existsSync(join(file, '..')) && lstatSync(file, { throwIfNoEntry: false }),
  )

/** @param paths - with those of the configuration applied. @throws {CodedError} E_STORAGE_UNWRITABLE */
export async function prepareSurvey(paths: Paths, role: string): Promise<SurveyInit> {
  const link = findDanglingFile(paths)
  if (link !== undefined)
    throw new CodedError('E_STORAGE_UNWRITABLE', `${link} is a broken symbolic link`, {
      hint: 'mount its drive, or replace the link with the file',
    })
  return { paths, role, peerId: await peerIdOfKey(paths.key).catch(() => undefined) }
}

/** As {@link prepareSurvey}, for a command that has not read the configuration. */
export async function loadSurvey(paths: Paths, env: NodeJS.ProcessEnv): Promise<SurveyInit> {
  const { loadConfig } = await import('../config/node-config.ts')
  const { config } = await loadConfig({ path: paths.config, env })
  return prepareSurvey(applyConfiguredPaths(paths, config), config.node.role)
}

/** Call this before a command opens the stores of a stopped node. @throws {CodedError} as `refuseStoreFaults` */
export async function requireDrives(paths: Paths, env: NodeJS.ProcessEnv): Promise<void> {
  refuseStoreFaults(findStoreFaults(await loadSurvey(paths, env)))
}

/** Like `requireDrives`, for a caller that has read the configuration. */
export async function requireDrivesOf(paths: Paths, config: Config): Promise<void> {
  refuseStoreFaults(findStoreFaults(await prepareSurvey(applyConfiguredPaths(paths, config), config.node.role)))
}

/** Says which directory the node must wait for, if any. */
export async function obstacleOf(paths: Paths, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  if (lacksNode(paths)) return `there is no node in ${paths.root}; waiting for its drive`
  const link = findDanglingFile(paths)
  if (link !== undefined) return `${link} is a broken symbolic link; waiting for its drive`
  const faults = findStoreFaults(await loadSurvey(paths, env))
  if (faults.length === 0) return undefined
  return `${faults.map(describeStoreFault).join('; ')}; waiting for its drive: ${adviseOnStoreFaults(faults).text}`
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
