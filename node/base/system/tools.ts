import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { IS_MAC, IS_WINDOWS } from './system.ts'

const LONGEST_RUN_MS = 60_000

export interface ToolResult {
  isOk: boolean
  stdout: string
  /** What the program printed about its failure, or why it did not start. */
  complaint: string
}

/** Runs a program of the system, without a shell. It never rejects. */
export function runTool(program: string, args: string[], env: NodeJS.ProcessEnv = process.env): Promise<ToolResult> {
  return new Promise((resolve) => {
    execFile(program, args, { env, windowsHide: true, timeout: LONGEST_RUN_MS }, (error, stdout, stderr) => {
      const cause = error?.code === 'ENOENT' ? 'the program is not installed' : `it ended with ${error?.code}`
      resolve({ isOk: error === null, stdout, complaint: error === null ? '' : (stderr || stdout).trim() || cause })
    }).stdin?.end()
  })
}

/** Gives the whole path, because Windows looks for a bare name in the working directory first. */
export function windowsTool(name: string, env: NodeJS.ProcessEnv = process.env): string {
  return join(env['SystemRoot'] ?? 'C:\\Windows', 'System32', `${name}.exe`)
}

/** @returns the command that opens an address in the user's browser; it is empty where there is no screen */
export function browserOpener(env: NodeJS.ProcessEnv): string[] {
  if (IS_WINDOWS) return [windowsTool('rundll32', env), 'url.dll,FileProtocolHandler']
  if (IS_MAC) return ['open']
  return env['DISPLAY'] === undefined && env['WAYLAND_DISPLAY'] === undefined ? [] : ['xdg-open']
}
