import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { CACHE } from '../../helpers/npm-cache.ts'
import type { Suite } from './suites.ts'

const prefixOf = (name: string): string => join(CACHE, `conda-${name}`)
const isRoot = process.getuid?.() === 0

/** The programs of the machine come before those that were installed for the suite. */
export function pathFor({ conda = {} }: Suite): string {
  const installed = Object.values(conda).map((name) => join(prefixOf(name), 'bin'))
  return [process.env['PATH'], '/usr/sbin', '/sbin', ...installed].join(delimiter)
}

/** Elsewhere than on Debian nothing counts as missing, and the suite itself names the program that it lacks. */
function missingFromDebian({ debian }: Suite): string[] {
  return (debian?.split(' ') ?? []).filter((name) => {
    const { error, stdout } = spawnSync('dpkg-query', ['-W', '-f', '${Status}', name], { encoding: 'utf8' })
    // oxlint-disable-next-line kairos/no-english-match -- the text is from dpkg
    return error === undefined && !stdout.includes('ok installed')
  })
}

function missingFromConda(suite: Suite): [program: string, name: string][] {
  const folders = pathFor(suite).split(delimiter)
  return Object.entries(suite.conda ?? {}).filter(([program]) => !folders.some((one) => existsSync(join(one, program))))
}

/** @returns what the suite needs and this machine lacks */
export function missingFor(suite: Suite): string[] {
  const debian = missingFromDebian(suite)
  return [
    ...(suite.needsRoot && !isRoot ? ['root'] : []),
    ...(debian.length > 0 ? [`the Debian packages ${debian.join(' ')}`] : []),
    ...missingFromConda(suite).map(([program, name]) => `${program} (${name} in conda-forge)`),
  ]
}

/** Installs what it can. `missingFor` tells afterwards what is still missing. */
export function installFor(suite: Suite): void {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  const run = (program: string, ...args: string[]) => spawnSync(program, args, { stdio: 'inherit', env })
  const debian = missingFromDebian(suite)
  if (isRoot && debian.length > 0) {
    run('apt-get', 'update', '-qq')
    run('apt-get', 'install', '-qq', '-y', '--no-install-recommends', ...debian)
  }
  for (const [, name] of missingFromConda(suite))
    run('micromamba', 'create', '-q', '-y', '-p', prefixOf(name), '-c', 'conda-forge', name)
}
