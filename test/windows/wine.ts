/** Keeps Debian 13's Wine 10 in a directory of the cache. Debian 12 has Wine 8, under which Node 24 crashes. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CACHE } from '../helpers/npm-cache.ts'

export const WINE_ROOT = join(CACHE, 'wine-trixie')
const COMPLETE = join(WINE_ROOT, 'complete')
const LOCALE = '/usr/lib/locale/C.utf8'
/** A file of each Debian package that the tests need. */
const PACKAGES = {
  mmdebstrap: '/usr/bin/mmdebstrap',
  'debian-archive-keyring': '/usr/share/keyrings/debian-archive-keyring.gpg',
  iproute2: '/bin/ip',
  'libc-bin': LOCALE,
}

export function missingRequirements(): string[] {
  const absent = Object.entries(PACKAGES).flatMap(([name, file]) => (existsSync(file) ? [] : [name]))
  const hasNamespaces = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', '--net', 'true']).status === 0
  return [
    ...(hasNamespaces ? [] : ['the rights of root on Linux, to make namespaces']),
    ...(process.arch === 'x64' ? [] : ['an x86-64 processor']),
    ...(absent.length > 0 ? [`apt-get install ${absent.join(' ')}`] : []),
  ]
}

/** Only unpacks the packages, so none of their scripts runs. @returns whether Wine is there */
export function fetchWine(): boolean {
  if (existsSync(COMPLETE)) return true
  rmSync(WINE_ROOT, { recursive: true, force: true })
  mkdirSync(CACHE, { recursive: true })
  const args = ['--variant=extract', '--include=wine,wine64,dash,coreutils,bash,sed,grep', 'trixie', WINE_ROOT]
  if (spawnSync('mmdebstrap', args, { stdio: 'inherit' }).status !== 0) return false
  // The script of libwine would place this library, with the mark by which Wine knows its own.
  const zlib = readFileSync(join(WINE_ROOT, 'usr/x86_64-w64-mingw32/lib/zlib1.dll'))
  zlib.fill(0, 64, 96).write('Wine builtin DLL', 64)
  writeFileSync(join(WINE_ROOT, 'usr/lib/x86_64-linux-gnu/wine/x86_64-windows/zlib1.dll'), zlib)
  // Without a UTF-8 locale, Wine cannot store names outside ASCII.
  cpSync(LOCALE, join(WINE_ROOT, LOCALE), { recursive: true })
  writeFileSync(COMPLETE, '')
  return true
}
