/** A simulated process with the interface of a `ChildProcess`. */
import { EventEmitter } from 'node:events'
import { Writable } from 'node:stream'
import { after, testerScope } from '../kernel.ts'
import type { Process } from '../process/process.ts'

export class Child extends EventEmitter {
  readonly pid: number
  readonly stdin: Writable
  /** They only emit `data`. */
  readonly stdout = new EventEmitter()
  readonly stderr = new EventEmitter()
  readonly simulated: Process
  exitCode: number | null = null
  signalCode: string | null = null

  constructor(simulated: Process) {
    super()
    this.simulated = simulated
    this.pid = simulated.pid
    this.stdin = new Writable({
      write(bytes, _encoding, done) {
        simulated.sendInput(bytes)
        done()
      },
    }).on('finish', () => simulated.sendInput(null))
    simulated.onOutput = (stream, bytes) => after(0, 'output', () => this[stream].emit('data', bytes), testerScope)
    void simulated.end.then(({ code, signal }) => {
      this.exitCode = code
      this.signalCode = signal
      for (const event of ['exit', 'close']) this.emit(event, code, signal)
    })
  }

  kill(signal?: NodeJS.Signals): boolean {
    this.simulated.kill(signal)
    return true
  }
}
