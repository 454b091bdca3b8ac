import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

/** Where `--install` puts a Rust release from conda-forge, for machines on which rustup cannot download one. */
export function condaPrefix(release: string): string {
  return join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'kairos', `rust-${release}`)
}

/** @returns the directory of that release's programs, if it is installed there */
export function condaPrograms(release: string): string | undefined {
  const programs = join(condaPrefix(release), 'bin')
  return existsSync(join(programs, 'cargo')) ? programs : undefined
}

/** The arguments with which micromamba installs the release and its WebAssembly target. */
export function installArguments(release: string, target: string): string[] {
  const packages = [`rust=${release}`, `rust-std-${target}=${release}`]
  return ['create', '--quiet', '--yes', '--prefix', condaPrefix(release), '--channel', 'conda-forge', ...packages]
}
