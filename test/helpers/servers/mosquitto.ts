import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { delimiter, join } from 'node:path'
import { eventually } from '../processes.ts'

/** Debian installs it in /usr/sbin, which is not on every user's PATH. */
export const MOSQUITTO = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin']
  .map((folder) => join(folder, 'mosquitto'))
  .find((path) => existsSync(path))

/** Starts a broker on loopback. @returns a function that stops it */
export async function startMosquitto(
  configPath: string,
  port: number,
  queue = 10_000,
  canRetain = true,
): Promise<() => Promise<unknown>> {
  await writeFile(
    configPath,
    `listener ${port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages ${queue}\nretain_available ${canRetain}\n`,
  )
  const child = spawn(MOSQUITTO!, ['-c', configPath], { stdio: 'ignore' })
  const exited = once(child, 'exit')
  await eventually('Mosquitto listens', async () => {
    const socket = connect(port, '127.0.0.1')
    return once(socket, 'connect').then(
      () => Boolean(socket.destroy()),
      () => false,
    )
  })
  return () => {
    child.kill()
    return exited
  }
}
