/** The computer of the tests: its installed package, its battery and its processes. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export const DEB = process.env['TEST_DEB']!
/** The user `nobody`. */
export const USER = { uid: 65_534, gid: 65_534 }
/** A file system that exists only for these tests. */
export const SCRATCH = '/run'
/** It has every program of the system except Node. */
export const PATH = join(SCRATCH, 'bin')
const SUPPLIES = '/sys/class/power_supply'

export const asRoot = (program: string, ...args: string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' } })

export function install(): void {
  assert.ok(process.pid === 1 || process.ppid === 1, 'these tests mount over /usr; run them with npm test -- desktop')
  asRoot('ip', 'link', 'set', 'lo', 'up')
  for (const directory of [SCRATCH, SUPPLIES]) asRoot('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', directory)
  for (const directory of ['/usr', '/var']) {
    const [upper, work] = ['upper', 'work'].map((name) => join(SCRATCH, name, directory))
    for (const one of [upper!, work!]) mkdirSync(one, { recursive: true })
    asRoot(
      'mount',
      '-t',
      'overlay',
      '-o',
      `lowerdir=${directory},upperdir=${upper},workdir=${work}`,
      'overlay',
      directory,
    )
  }
  asRoot('dpkg', '--install', DEB)
  mkdirSync(PATH)
  for (const name of readdirSync('/usr/bin').filter((one) => !/^(node|nodejs|npm|npx|corepack)$/.test(one)))
    symlinkSync(join('/usr/bin', name), join(PATH, name))
}

export function setBattery(status: 'Discharging' | 'Charging'): void {
  mkdirSync(join(SUPPLIES, 'BAT0'), { recursive: true })
  writeFileSync(join(SUPPLIES, 'BAT0/type'), 'Battery\n')
  writeFileSync(join(SUPPLIES, 'BAT0/status'), `${status}\n`)
}

export function ofProcess(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8').replaceAll('\0', ' ')
  } catch {
    return ''
  }
}

/** Only the processes of these tests are visible. By default, it lists all processes of the application. */
export function processes(command = /^\S*(kairos-desktop|\/Kairos\/node|WebKit)/): number[] {
  const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name))
  return all.map(Number).filter((pid) => command.test(ofProcess(pid, 'cmdline')))
}

/** `Pss` counts a page that several processes share once, and `Pss_Anon` leaves out the pages of programs and libraries. */
export function megabytes(pids: number[], field: 'Pss' | 'Pss_Anon'): number {
  const kibibytes = (pid: number) => Number(RegExp(`^${field}: +(\\d+)`, 'm').exec(ofProcess(pid, 'smaps_rollup'))![1])
  return (pids.reduce((sum, pid) => sum + kibibytes(pid), 0) * 1024) / 1e6
}

export function cpuSeconds(pids: number[]): number {
  const ticks = pids.flatMap((pid) => ofProcess(pid, 'stat').split(') ')[1]!.split(' ').slice(11, 13))
  return ticks.reduce((sum, one) => sum + Number(one), 0) / 100
}
