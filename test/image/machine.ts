import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, copyFileSync, createReadStream, existsSync, mkdirSync, rmSync } from 'node:fs'
import { readFile, truncate, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { pipeline, Readable, type Writable } from 'node:stream'
import { promisify } from 'node:util'
import { missingPrograms, ROOT } from '../../bootstrap/appliance/tools.ts'
import { eventually } from '../helpers/processes.ts'

const FIRMWARE = '/usr/share/OVMF/OVMF_CODE_4M.secboot.fd'
/** These variables hold no keys, as on a machine whose firmware is in setup mode. */
const VARIABLES = '/usr/share/OVMF/OVMF_VARS_4M.fd'
/** Linux would guard an Intel model against Meltdown, which makes emulation far slower. */
const PROCESSOR = 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq'
/** Emulation is slow, and far slower on a busy machine. */
export const LONGEST_BOOT_MS = 30 * 60_000

/** `npm test -- image` builds the images here, and the test keeps its machine here. */
export const IMAGES = join(ROOT, '.kairos/image-test')

/** The test has a network namespace of its own, in which both addresses belong to the loopback device. */
export const GUEST_ADDRESS = '10.0.2.15'
export const HOST_ADDRESS = '10.0.2.100'
/** The guest reaches these ports of `HOST_ADDRESS`, and nothing else. */
export const HOST_PORTS = { one: 18801, two: 18802 }

export const exec = promisify(execFile)

/** @returns a line for each thing that this machine lacks to boot an image */
export function missingToBoot(): string[] {
  const programs = {
    'qemu-system-x86_64': 'qemu-system-x86',
    swtpm: 'swtpm',
    swtpm_setup: 'swtpm-tools',
    socat: 'socat',
    mcopy: 'mtools',
  }
  const lacking = missingPrograms({ ...programs, ssh: 'openssh-client', ip: 'iproute2', faketime: 'faketime' })
  return existsSync(FIRMWARE) ? lacking : [...lacking, 'UEFI firmware: install the package ovmf']
}

/** An emulated PC with Secure Boot and a software TPM. Its folder holds `disk.raw`, and keeps the rest between boots. */
export class Machine {
  readonly #folder: string
  #processes: ChildProcess[] = []
  #restarted: Promise<void> | undefined
  #console = ''
  /** How much of the console the test has seen. */
  #seen = 0

  /** @param name - of its folder, which is emptied */
  constructor(name: string) {
    this.#folder = join(IMAGES, name)
    rmSync(this.#folder, { recursive: true, force: true })
    mkdirSync(this.#folder, { recursive: true })
    copyFileSync(VARIABLES, this.path('variables.fd'))
  }

  path(name: string): string {
    return join(this.#folder, name)
  }

  /** Writes an image of `IMAGES` to a disk of the smallest size that docs/extras/appliance.md allows. */
  async writeImage(image: string, disk = 'disk.raw'): Promise<void> {
    await exec('cp', ['--sparse=always', join(IMAGES, image), this.path(disk)])
    await truncate(this.path(disk), 4e9)
  }

  async putSetupFile(name: string, text: string): Promise<void> {
    await writeFile(this.path(name), text)
    await this.mtools('mcopy', ['-o', name, '::/setup/'])
  }

  /** Makes the key with which `ssh` logs in. */
  async allowOperator(): Promise<void> {
    await exec('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', this.path('operator')])
    await this.putSetupFile('authorized_keys', await readFile(this.path('operator.pub'), 'utf8'))
  }

  /** Saves the screen as `screen.png`. @returns its pixels, with three bytes each */
  async screenshot(): Promise<Buffer> {
    const monitor = connect(this.path('monitor.sock')).setEncoding('utf8')
    monitor.write('screendump screen.png -f png\nscreendump screen.ppm\ninfo status\n')
    let answer = ''
    for await (const text of monitor) if ((answer += text as string).includes('VM status')) break
    const picture = await readFile(this.path('screen.ppm'))
    return picture.subarray(picture.indexOf('\n255\n') + '\n255\n'.length)
  }

  /** @param options - names in the machine's folder; a TPM is new when its name is */
  async powerOn({ disk = 'disk.raw', tpm = 'tpm', hasScreen = false } = {}): Promise<void> {
    await this.cutPower()
    this.#seen = this.#console.length
    await this.#boot(disk, tpm, hasScreen)
  }

  /**
   * Each reboot of the guest gets a new QEMU. The old one would keep the code that it has translated, and the firmware can
   * then take very long to hash the kernel, because each of its writes to such a page is checked against that code.
   */
  async #boot(disk: string, tpm: string, hasScreen: boolean): Promise<void> {
    mkdirSync(this.path(tpm), { recursive: true })
    const control = `${tpm}.sock`
    rmSync(this.path(control), { force: true })
    this.#start('swtpm', ['socket', '--tpm2', '--tpmstate', `dir=${tpm}`, '--ctrl', `type=unixio,path=${control}`])
    await eventually('the TPM', () => existsSync(this.path(control)))
    const forwards = [
      ...[22, 18789].map((port) => `hostfwd=tcp:${GUEST_ADDRESS}:${port}-:${port}`),
      ...Object.values(HOST_PORTS)
        .map((port) => `${HOST_ADDRESS}:${port}`)
        .map((address) => `guestfwd=tcp:${address}-cmd:socat -lf/dev/null - TCP:${address},,nodelay`),
    ]
    const options = [
      ['-accel', 'tcg', '-machine', 'q35,smm=on', '-cpu', PROCESSOR, '-smp', '1', '-no-reboot'],
      hasScreen ? ['-m', '2G', '-device', 'bochs-display'] : ['-m', '1G'],
      ['-nodefaults', '-display', 'none', '-serial', 'stdio', '-monitor', 'unix:monitor.sock,server,nowait'],
      ['-global', 'driver=cfi.pflash01,property=secure,value=on'],
      ['-drive', `if=pflash,format=raw,readonly=on,file=${FIRMWARE}`],
      ['-drive', 'if=pflash,format=raw,file=variables.fd'],
      ['-drive', `if=virtio,format=raw,file=${disk}`, '-device', 'virtio-rng-pci'],
      ['-chardev', `socket,id=tpm,path=${control}`, '-tpmdev', 'emulator,id=tpm,chardev=tpm'],
      ['-device', 'tpm-tis,tpmdev=tpm', '-device', 'virtio-net-pci,netdev=net,romfile='],
      ['-netdev', `user,id=net,restrict=on,ipv6=off,${forwards.join(',')}`],
    ]
    this.#start('qemu-system-x86_64', options.flat()).once('exit', (code) => {
      if (code === 0) this.#restarted = this.#kill().then(() => this.#boot(disk, tpm, hasScreen))
    })
  }

  async cutPower(): Promise<void> {
    // QEMU can end for a reboot just before it is killed.
    do {
      await this.#restarted
      this.#restarted = undefined
      await this.#kill()
    } while (this.#restarted !== undefined)
  }

  async #kill(): Promise<void> {
    for (const child of this.#processes.splice(0).reverse()) {
      if (hasEnded(child)) continue
      child.kill('SIGKILL')
      await once(child, 'exit')
    }
  }

  /** Waits until the serial console shows this. @returns what it has shown since the last call, up to the match */
  shows(pattern: RegExp): Promise<string> {
    const look = () => {
      const text = this.#console.slice(this.#seen)
      const match = pattern.exec(text)
      if (match === null && this.#processes.some((child) => hasEnded(child) && child.exitCode !== 0))
        throw new Error(`the machine has ended:\n${text.slice(-2000)}`)
      if (match === null) return undefined
      this.#seen += match.index + match[0].length
      return text.slice(0, match.index + match[0].length)
    }
    return eventually(`${pattern} in ${this.path('console.log')}`, look, LONGEST_BOOT_MS)
  }

  /** Runs a shell command as the operator. @returns its output */
  async ssh(command: string, inputFile?: string): Promise<string> {
    const options = ['BatchMode=yes', 'StrictHostKeyChecking=accept-new', 'UserKnownHostsFile=known_hosts']
    const line = ['-F', 'none', '-i', 'operator', ...options.flatMap((option) => ['-o', option])]
    const running = exec('ssh', [...line, `kairos@${GUEST_ADDRESS}`, command], { cwd: this.#folder })
    const input = inputFile === undefined ? Readable.from([]) : createReadStream(inputFile)
    // A command that fails early closes its input, and its own error says more.
    pipeline(input, running.child.stdin as Writable, () => undefined)
    return (await running).stdout.trim()
  }

  /** Runs one of the mtools on the boot partition of a disk, while the machine is off. @returns its output */
  async mtools(tool: string, args: string[], disk = 'disk.raw'): Promise<string> {
    return (await exec(tool, ['-i', `${disk}@@1M`, ...args], { cwd: this.#folder })).stdout
  }

  #start(program: string, args: string[]): ChildProcess {
    const child = spawn(program, args, { cwd: this.#folder })
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.#console += text
        appendFileSync(this.path('console.log'), text)
      })
    }
    this.#processes.push(child)
    return child
  }
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null
}
