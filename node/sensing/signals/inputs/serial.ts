import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, open } from 'node:fs'
import { realpath } from 'node:fs/promises'
import { ReadStream } from 'node:tty'
import { promisify } from 'node:util'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Zone } from '../../../base/host/time-zone.ts'
import type { NamedSignal } from '../own-signal.ts'
import { receive } from './payload.ts'
import { SerialLines } from './serial-lines.ts'

const DEFAULT_BAUD = 115_200
const RETRY_MS = 1000
const SETUP_MS = 10_000
/** Bytes that arrive this soon after the port was opened may be the rest of a line. */
const MID_LINE_MS = 50
/** Merely opening another device, such as a watchdog, can have effects. */
const SERIAL_PORT = /^\/dev\/(tty[A-Za-z][\w.-]*|cu\.[\w.-]+|rfcomm\d+|pts\/\d+)$/
const REASONS: Partial<Record<string, string>> = {
  ENOENT: 'the device is not plugged in, or it is hidden from the node’s service',
  EACCES: 'the node’s user may not read it; add that user to the group dialout',
  EBUSY: 'another program has opened it',
}
/** The devices that are open. A device can have several names, and two readers would each get some of its bytes. */
const taken = new Set<string>()

/** Feeds a signal from a serial port, and opens the port again while it is away. @returns a function that closes it */
export function readSerial(signal: NamedSignal): () => void {
  const { serial: path = '', baud = DEFAULT_BAUD } = signal.settings
  const zone = signal.settings.zone === undefined ? undefined : new Zone(signal.settings.zone)
  let port: ReadStream | undefined
  let timer: NodeJS.Timeout | undefined
  let isStopped = false
  signal.connectionProblem = `${path} is not open yet`

  function retry(reason: string): void {
    signal.connectionProblem = `cannot read ${path}: ${reason}`
    if (!isStopped) timer = setTimeout(start, RETRY_MS)
  }

  function read(opened: ReadStream): void {
    if (isStopped) return void opened.destroy()
    port = opened
    signal.connectionProblem = undefined
    const lines = new SerialLines(signal.settings, {
      onMessage: (message) => receive(signal, message, zone),
      onBad: (problem) => signal.noteBad(problem),
    })
    const openedAt = performance.now()
    port.once('data', () => performance.now() - openedAt < MID_LINE_MS && lines.skipLine())
    port.on('data', (chunk: Buffer) => lines.push(chunk))
    port.on('error', () => opened.destroy()).on('end', () => opened.destroy())
    port.once('close', () => retry('the device has gone'))
  }

  function start(): void {
    openPort(path, baud).then(read, (error: unknown) => retry(REASONS[codeOf(error)] ?? messageOf(error)))
  }

  start()
  return () => {
    isStopped = true
    clearTimeout(timer)
    port?.destroy()
  }
}

async function openPort(path: string, baud: number): Promise<ReadStream> {
  const device = await realpath(path)
  if (!SERIAL_PORT.test(device)) throw new Error('it is not a serial port')
  if (taken.has(device)) throw new Error(`another signal already reads ${device}`)
  taken.add(device)
  try {
    return (await openDevice(device, baud)).once('close', () => taken.delete(device))
  } catch (error) {
    taken.delete(device)
    throw error
  }
}

async function openDevice(device: string, baud: number): Promise<ReadStream> {
  const fd = await promisify(open)(device, constants.O_RDONLY | constants.O_NOCTTY | constants.O_NONBLOCK)
  let port: ReadStream | undefined
  try {
    await configure(fd, baud)
    return (port = new ReadStream(fd))
  } finally {
    // libuv opens a terminal a second time where it can, and then closes only its own descriptor.
    if (port === undefined || Reflect.get(port, '_handle').fd !== fd) closeSync(fd)
  }
}

/** Node cannot set the speed of a port, so `stty` does it. */
async function configure(fd: number, baud: number): Promise<void> {
  const settings = [String(baud), 'raw', '-echo', 'clocal', 'cread', 'cs8', '-parenb']
  const [code] = await once(
    spawn('stty', settings, { stdio: [fd, 'ignore', 'ignore'], timeout: SETUP_MS }),
    'exit',
  ).catch(() => Promise.reject(new Error('the program stty cannot be run; install coreutils')))
  if (code !== 0) throw new Error(`it cannot be set to ${baud} baud`)
}
