import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Paths } from '../../../base/config/paths.ts'
import { isOwnProcess } from '../../../base/host/own-process.ts'
import { packageFile } from '../../../base/host/version.ts'
import { sealOf } from '../../../base/sealing/node-key.ts'
import type { UpdateConfig } from './config.ts'

const ASK_MS = 10_000
const HOOK_MS = 1_800_000
const ONE_BY_ONE = `one node at a time, each after ${kairos('stable --without NODE --wait')}`
const OVERRIDE = `${kairos('config set update.method launcher')} and a restart let the node update itself anyway`

/** Commands that succeed if their package manager owns a file. */
const OWNERS = { apt: ['dpkg-query', '-S'], dnf: ['rpm', '-qf'], pacman: ['pacman', '-Qo'] }
const STORES = { Nix: /^\/nix\/store\//, Guix: /^\/gnu\/store\//, Homebrew: /\/Cellar\//, snap: /^\/snap\// }

/** What decides whether a node may update itself. */
export interface InstallationFacts {
  isOwnProcess: boolean
  needsPassphrase: boolean
  isContainer: boolean
  /** How to update, if a package manager owns the program. */
  packageAdvice: string | undefined
}

/** Whether somebody must type a passphrase when the node starts. */
export async function needsPassphrase({ key }: Pick<Paths, 'key'>): Promise<boolean> {
  return (await sealOf(key))?.with === 'passphrase'
}

let ownAdvice: Promise<string | undefined> | undefined

export async function surroundingsOf(paths: Paths): Promise<InstallationFacts> {
  return {
    isOwnProcess: isOwnProcess(),
    needsPassphrase: await needsPassphrase(paths),
    isContainer: 'KUBERNETES_SERVICE_HOST' in process.env || ['/.dockerenv', '/run/.containerenv'].some(existsSync),
    packageAdvice: await (ownAdvice ??= packageAdvice(packageFile())),
  }
}

/** @returns why the node cannot update itself, with what to do instead; undefined if it can */
export function obstacleOf({ method, hook, image }: UpdateConfig, found: InstallationFacts): CodedError | undefined {
  const byHand = (why: string, hint: string) => new CodedError('E_UPDATE_BY_HAND', why, { hint })
  if (method === 'off') return byHand('update.method is off on this node', `install the release by hand, ${ONE_BY_ONE}`)
  if (found.needsPassphrase)
    return byHand(
      'the key of this node needs a passphrase, so the node cannot restart unattended',
      `install the release by hand, ${ONE_BY_ONE}`,
    )
  if ((hook === undefined) !== (image === undefined))
    return byHand('only one of update.hook and update.image is set', 'set both, or neither')
  if (!found.isOwnProcess) return byHand('another program embeds this node', `update that program, ${ONE_BY_ONE}`)
  if (hook !== undefined || method === 'launcher') return undefined
  if (found.packageAdvice !== undefined)
    return byHand('a package manager has installed this program', `${found.packageAdvice}, ${ONE_BY_ONE}; ${OVERRIDE}`)
  if (found.isContainer)
    return byHand(
      'this node runs in a container',
      `recreate the containers from the new image, ${ONE_BY_ONE}; ${OVERRIDE}`,
    )
  return undefined
}

/** A package can bring its own advice, in a file `installed-by` beside `package.json`. */
export async function packageAdvice(manifest: URL): Promise<string | undefined> {
  const own = await readFile(new URL('installed-by', manifest), 'utf8').catch(() => undefined)
  if (own !== undefined) return own.trim().replace(/\.$/, '')
  const file = fileURLToPath(manifest)
  const upgradeWith = (name: string): string => `upgrade the package with ${name}`
  for (const [name, place] of Object.entries(STORES)) if (place.test(file)) return upgradeWith(name)
  if (!/^\/(usr|opt)\//.test(file) || file.startsWith('/usr/local/')) return undefined
  for (const [name, [command, ...args]] of Object.entries(OWNERS)) {
    const asked = promisify(execFile)(command!, [...args, file], { timeout: ASK_MS })
    if (await asked.catch(() => false)) return upgradeWith(name)
  }
  return undefined
}

/** Runs the program of an appliance that installs a system image, drops it or keeps it. */
export async function runHook(hook: string, ...args: ['install', string] | ['rollback'] | ['confirm']): Promise<void> {
  await promisify(execFile)(hook, args, { timeout: HOOK_MS }).catch((error: Error & { stderr?: string }) => {
    const why = error.stderr?.trim().split('\n').at(-1) || messageOf(error)
    throw new CodedError('E_UPDATE_LAUNCH', `${hook} ${args[0]} has failed: ${why}`)
  })
}
