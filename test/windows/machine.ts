/** A new Windows computer, as far as Wine is one. It needs the namespaces of test/tools/windows.ts. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { kairos, ROOT, type Ended, type RunOptions } from '../helpers/kairos.ts'
import { WINE_ROOT } from './wine.ts'

const PREFIX = join(ROOT, '.kairos/wine')
const WINE = join(import.meta.dirname, 'wine.sh')
/** The space and the accent get into every path of the installation. */
export const USER = 'Zoë Doe'

export const onDrive = (...names: string[]): string => join(PREFIX, 'drive_c', ...names)
export const atHome = (...names: string[]): string => onDrive('users', USER, ...names)
export const installed = (...names: string[]): string => atHome('AppData/Local/Programs/Kairos', ...names)

export async function boot(): Promise<void> {
  assert.deepEqual(networkInterfaces(), {}, 'run these tests with `npm test -- windows`')
  rmSync(PREFIX, { recursive: true, force: true })
  for (const path of [onDrive('t'), join(PREFIX, 'streams')]) mkdirSync(path, { recursive: true })
  execFileSync('ip', ['link', 'set', 'lo', 'up'])
  execFileSync('mount', ['-t', 'tmpfs', 'none', join(WINE_ROOT, 'tmp')])
  for (const path of ['/proc', '/dev', PREFIX])
    execFileSync('mount', ['--mkdir', '--rbind', path, join(WINE_ROOT, path)])
  Object.assign(process.env, {
    WINE_ROOT,
    WINEPREFIX: PREFIX,
    WINEDEBUG: process.env['WINEDEBUG'] ?? '-all',
    // Wine would offer to download Mono and Gecko, and would add its programs to the menus of Linux.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    LC_ALL: 'C.utf8',
    USER,
  })
  // The directories of all nodes lie on drive C, where both systems reach them. Debian's Wine crashes on this variable.
  process.env['TMPDIR'] = onDrive('t')
  server('-p')
  await did('wineboot', '-i')
  // The service behind `schtasks` works only from the second start on.
  for (const flag of ['-k', '-w', '-p']) server(flag)
}

function server(flag: string): void {
  execFileSync('chroot', [WINE_ROOT, 'env', '-u', 'TMPDIR', '/usr/lib/wine/wineserver64', flag], { stdio: 'ignore' })
}

/** The options with which a `Stage` runs the installed Kairos. */
export function installedProgram(): Pick<RunOptions, 'node' | 'bin'> {
  const node = join(PREFIX, 'node')
  writeFileSync(node, `#!/bin/sh\nexec '${WINE}' '${installed('node.exe')}' "$@"\n`, { mode: 0o755 })
  return { node, bin: installed('app/node/bin.js') }
}

export function run(program: string, args: string[], options: RunOptions = {}): Promise<Ended> {
  return kairos(args, { ...options, node: WINE, bin: program })
}

/** Runs a program that must succeed. @returns its output */
export async function did(program: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args)
  assert.equal(code, 0, `${program} ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout
}

/** @returns the key with all its values and subkeys, as `reg export` writes it, or undefined if there is none */
export async function registry(key: string): Promise<string | undefined> {
  const { code } = await run('reg', ['export', key, onDrive('key.reg'), '/y'])
  return code === 0 ? readFileSync(onDrive('key.reg'), 'utf16le') : undefined
}
