/** Makes the Debian package. It installs nothing in a home directory, so removing it keeps everybody's files and keys. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { OUT, PACKAGE, RESOURCES, ROOT } from './stage.ts'

const output = (command: string, ...args: string[]): string => execFileSync(command, args, { encoding: 'utf8' }).trim()

/** @returns the path of the package */
export function makeDeb(shell: string): string {
  const tree = join(OUT, 'deb')
  const place = (path: string): string => {
    mkdirSync(dirname(join(tree, path)), { recursive: true })
    return join(tree, path)
  }
  const own = (name: string): string => join(import.meta.dirname, 'debian', name)
  rmSync(tree, { recursive: true, force: true })
  // Tauri looks for its resources under the product's name.
  renameSync(RESOURCES, place('usr/lib/Kairos'))
  cpSync(shell, place('usr/bin/kairos-desktop'))
  cpSync(own('kairos-desktop.desktop'), place('usr/share/applications/kairos-desktop.desktop'))
  cpSync(join(OUT, 'icon.png'), place('usr/share/icons/hicolor/256x256/apps/kairos-desktop.png'))
  cpSync(join(ROOT, 'LICENSE-MIT'), place('usr/share/doc/kairos-desktop/copyright'))
  for (const script of ['usr/lib/Kairos/kairos', 'DEBIAN/postinst', 'DEBIAN/prerm'])
    writeFileSync(place(script), readFileSync(own(script.split('/').at(-1)!)), { mode: 0o755 })
  const fields = {
    Version: PACKAGE.version,
    Architecture: output('dpkg', '--print-architecture'),
    'Installed-Size': output('du', '-sk', tree).split('\t')[0]!,
  }
  // The shell needs the C library that it was built with.
  const glibc = output('getconf', 'GNU_LIBC_VERSION').split(' ')[1]!
  const control = readFileSync(own('control'), 'utf8').replace('GLIBC', glibc)
  writeFileSync(
    place('DEBIAN/control'),
    control +
      Object.entries(fields)
        .map(([name, value]) => `${name}: ${value}\n`)
        .join(''),
  )
  // The files have the modes of the checkout, which only its owner may be able to read.
  output('chmod', '-R', 'u+w,go-w,a+rX', tree)
  const file = join(OUT, `kairos-desktop_${fields.Version}_${fields.Architecture}.deb`)
  output('dpkg-deb', '--root-owner-group', '-Zzstd', '-z9', '--build', tree, `${file}.part`)
  renameSync(`${file}.part`, file)
  rmSync(tree, { recursive: true })
  return file
}
