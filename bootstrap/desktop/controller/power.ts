import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** A machine that cannot tell counts as plugged in. */
export async function isOnBattery(): Promise<boolean> {
  const output = async (program: string, ...args: string[]): Promise<string> =>
    (await promisify(execFile)(program, args, { windowsHide: true, timeout: 10_000 })).stdout
  try {
    if (process.platform === 'darwin') return (await output('pmset', '-g', 'batt')).includes("'Battery Power'")
    if (process.platform === 'win32')
      return /^1\s*$/m.test(await output('powershell', '-NoProfile', '(Get-CimInstance Win32_Battery).BatteryStatus'))
    return isDischarging('/sys/class/power_supply')
  } catch {
    return false
  }
}

/** Reads Linux's list of power supplies. It includes the batteries of mice and headsets, whose scope is `Device`. */
export function isDischarging(directory: string): boolean {
  const read = (supply: string, field: string): string => {
    try {
      return readFileSync(join(directory, supply, field), 'utf8').trim()
    } catch {
      return ''
    }
  }
  const own = readdirSync(directory).filter((supply) => read(supply, 'scope') !== 'Device')
  const isPluggedIn = own.some((supply) => read(supply, 'type') !== 'Battery' && read(supply, 'online') === '1')
  return !isPluggedIn && own.some((supply) => read(supply, 'status') === 'Discharging')
}
