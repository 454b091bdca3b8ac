import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, statSync, utimesSync } from 'node:fs'
import { homedir } from 'node:os'
import { delimiter, join } from 'node:path'

export const SOURCE = import.meta.dirname
export const ROOT = join(SOURCE, '../..')
export const DEFAULT_CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'kairos-image')

const DEBIAN = 'trixie'
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg'
/** An image should have Debian's current security updates. */
const CACHED_MS = 86_400_000
const SHOWN_LINES = 30

/** @param programs - the Debian package of each program. @returns a line for each one that is not on the PATH */
export function missingPrograms(programs: Record<string, string>): string[] {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  return Object.entries(programs)
    .filter(([name]) => !folders.some((folder) => existsSync(join(folder, name))))
    .map(([name, debian]) => `${name}: install the package ${debian}`)
}

/** @returns a line for each thing that this machine lacks to build an image */
export function missing(): string[] {
  if (process.platform !== 'linux' || process.arch !== 'x64') return ['Linux on x86-64: build in a virtual machine']
  const lacking = missingPrograms({ mmdebstrap: 'mmdebstrap', unshare: 'util-linux', openssl: 'openssl', npm: 'npm' })
  if (!existsSync(KEYRING)) lacking.push('Debian’s signing keys: install the package debian-archive-keyring')
  if (process.getuid?.() !== 0) lacking.push('the rights of root: run the command with `sudo env "PATH=$PATH"`')
  else if ((spawnSync('unshare', ['--mount', 'true']).status ?? 0) !== 0)
    lacking.push('the right to mount: a container must be privileged')
  return lacking
}

/** Runs a program quietly, and fails with the end of its output. */
export function run(program: string, args: string[], cwd?: string): void {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (status === 0) return
  const output = error?.message ?? `${stdout}${stderr}`.trim().split('\n').slice(-SHOWN_LINES).join('\n')
  throw new Error(`${program} failed:\n${output}`)
}

/** @returns a folder that `fill` has made from the same `inputs` within the last day */
export function cached(cache: string, name: string, inputs: string, fill: (folder: string) => void): string {
  const folder = join(cache, `${name}-${createHash('sha256').update(inputs).digest('hex').slice(0, 12)}`)
  if (existsSync(folder) && Date.now() - statSync(folder).mtimeMs < CACHED_MS) return folder
  console.error(`downloading and installing: ${name}`)
  mkdirSync(cache, { recursive: true, mode: 0o700 })
  // An interrupted mmdebstrap may have left /dev mounted in its folder.
  for (const old of globSync(`${name}-*`, { cwd: cache })) run('rm', ['-rf', '--one-file-system', join(cache, old)])
  fill(`${folder}.new`)
  utimesSync(`${folder}.new`, new Date(), new Date())
  renameSync(`${folder}.new`, folder)
  return folder
}

/** @param lists - files in `packages/`. @returns a Debian system with their packages */
export function debianTree(cache: string, lists: string[]): string {
  const packages = lists.flatMap((list) =>
    readFileSync(join(SOURCE, 'packages', list), 'utf8')
      .trim()
      .split('\n'),
  )
  const include = packages.join(',')
  return cached(cache, lists.at(-1) ?? '', include, (folder) =>
    // The image has an initrd of its own, so the kernel's package need not make one.
    run('env', ['INITRD=No', 'mmdebstrap', '--variant=apt', `--include=${include}`, DEBIAN, folder]),
  )
}

/**
 * Runs a command in the tree of tools, because the versions on the build machine may be too old.
 *
 * @param folders - of this machine, by the name under which the command finds them in its root
 */
export function inTools(tools: string, folders: Record<string, string>, command: string[]): void {
  const quote = (word: string) => `'${word.replaceAll("'", String.raw`'\''`)}'`
  const mounts = Object.entries({ ...folders, proc: '/proc' }).map(([name, folder]) => {
    mkdirSync(join(tools, name), { recursive: true })
    return `mount --rbind ${quote(folder)} ${quote(join(tools, name))}`
  })
  const clean = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'LC_ALL=C.UTF-8']
  const script = [...mounts, ['exec', 'chroot', ...[tools, ...clean, ...command].map(quote)].join(' ')].join(' && ')
  run('unshare', ['--mount', '--net', 'sh', '-c', script])
}
