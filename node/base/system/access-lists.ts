/** Windows has access control lists instead of modes. The names of accounts are translated, so only their ids are used. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runTool, windowsTool } from './tools.ts'

/** The system and the administrators can read every file anyway, as root can. */
const SYSTEM_IDS = ['S-1-5-18', 'S-1-5-32-544']
/** These also stand for the owner, the first administrator, and packaged applications, which need the user's right too. */
const HARMLESS = /^(SY|BA|LA|CO|OW|AC|S-1-15-.*)$/

async function ownId(env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const { stdout } = await runTool(windowsTool('whoami', env), ['/user', '/fo', 'csv', '/nh'], env)
  return /"(S-1-[\d-]+)"\s*$/.exec(stdout)?.[1]
}

const restriction = (user: string): string[] => [
  '/inheritance:r',
  '/grant:r',
  ...[user, ...SYSTEM_IDS].map((id) => `*${id}:(OI)(CI)F`),
]

/** Closes a directory to other users. A disk without access lists, such as a FAT disk, stays open, which `doctor` reports. */
export async function restrictToUser(directory: string, env = process.env): Promise<void> {
  const user = await ownId(env)
  if (user !== undefined) await runTool(windowsTool('icacls', env), [directory, ...restriction(user)], env)
}

/** @param descriptor - in the Security Descriptor Definition Language */
function strangersIn(descriptor: string, user: string): string[] {
  if (descriptor.includes('NO_ACCESS_CONTROL')) return ['WD']
  const allowed = Array.from(descriptor.matchAll(/\(X?A;(?:[^;]*;){4}([\w-]+)/g), ([, id]) => id!)
  return [...new Set(allowed)].filter((id) => id !== user && !SYSTEM_IDS.includes(id) && !HARMLESS.test(id))
}

/** @returns the other accounts that have a right to the path, and a command that ends it; undefined if that is unknown */
export async function readAccess(
  path: string,
  env = process.env,
): Promise<{ strangers: string[]; remedy: (directory: string) => string } | undefined> {
  const user = await ownId(env)
  if (user === undefined) return undefined
  const scratch = await mkdtemp(join(tmpdir(), 'kairos-access-'))
  try {
    const saved = join(scratch, 'list')
    await runTool(windowsTool('icacls', env), [path, '/save', saved], env)
    const [, descriptor] = (await readFile(saved, 'utf16le').catch(() => '')).split(/\r?\n/)
    if (!descriptor?.startsWith('D:')) return undefined
    const words = restriction(user).map((word) => (word.startsWith('*') ? `"${word}"` : word))
    return {
      strangers: strangersIn(descriptor, user),
      remedy: (directory) => `icacls "${directory}" /reset /t /q, and then icacls "${directory}" ${words.join(' ')}`,
    }
  } finally {
    await rm(scratch, { recursive: true, force: true })
  }
}
