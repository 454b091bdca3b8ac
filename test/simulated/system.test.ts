import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { state } from '../simulation/system/kernel.ts'
import { Machine } from '../simulation/system/machine.ts'
import { network } from '../simulation/system/network/links.ts'
import { Program } from '../simulation/system/process/program.ts'

/** Stands in for the bundle. It has one variable, and runs the function that its argument names. */
const SCRIPT = `(async function () {
  let runs = 0
  globalThis.runMain = async () => globalThis.bodies[process.argv[2]](process, ++runs)
})`
const PORT = 4001

type Body = (own: NodeJS.Process, runs: number) => unknown

describe('the simulated system', () => {
  const bodies: Body[] = []
  let [a, b]: Machine[] = []
  let machines = 0

  const start = (machine: Machine, body: Body) => machine.spawn([`${bodies.push(body) - 1}`])
  /** @returns the result of the function, or the code of its error */
  const attempt = (machine: Machine, body: Body): Promise<any> =>
    new Promise((resolve) => start(machine, (...args) => resolve(Promise.try(body, ...args).catch(({ code }) => code))))
  const read = (path: string) => (fs.existsSync(path) ? fs.readFileSync(path, 'utf8') : undefined)

  /** @returns both ends of a connection, and what each has seen */
  async function connect() {
    const seen = { a: [] as string[], b: [] as string[] }
    const record = (socket: net.Socket, into: string[]) =>
      socket
        .on('data', (bytes) => into.push(String(bytes)))
        .on('end', () => into.push('end'))
        .on('error', ({ code }: any) => into.push(code))
    const accepted = once(await attempt(b, () => net.createServer().listen(PORT)), 'connection')
    const atA = record(await attempt(a, () => net.connect(PORT, b.host)), seen.a)
    const atB = record((await accepted)[0], seen.b)
    await delay(100)
    return { atA, atB, seen }
  }

  beforeEach(() => {
    Object.assign(globalThis, { bodies })
    fs.writeFileSync('/simulated/script.js', SCRIPT)
    const program = new Program('/simulated/script.js', false)
    ;[a, b] = [++machines, ++machines].map((number) => new Machine(`m${number}`, `10.9.${number}.1`, program))
  })

  it('gives each process fresh variables', async () => {
    for (let life = 0; life < 3; life++) expect(await attempt(a, (_, runs) => runs)).to.equal(1)
  })

  it('ends only the process that leaves an error uncaught, unless it has a handler', async () => {
    const fail = (): never => {
      throw new Error('planted')
    }
    for (const defer of [setTimeout, queueMicrotask, process.nextTick, (run) => delay(1).then(run)]) {
      const { code, stderr } = await start(a, () => void defer(fail)).end
      expect([code, stderr.includes('planted')]).to.deep.equal([1, true])
      const handled = start(a, (own) => void (own.on('uncaughtException', () => own.exit(9)) && defer(fail)))
      expect((await handled.end).code).to.equal(9)
    }
  })

  it('kills a process at a synchronous call, after which it has no effect', async () => {
    const killed = start(a, () => {
      for (const name of 'vwxyz') Promise.try(() => fs.mkdirSync(`${a.home}/${name}`)).catch(() => undefined)
    })
    killed.killAtCall(3)
    expect((await killed.end).signal).to.equal('SIGKILL')
    expect(fs.readdirSync(a.home)).to.deep.equal(['v', 'w'])
  })

  it('keeps synced data through a power cut, and loses, tears or keeps the rest', async () => {
    const [contents, names] = [new Set(), new Set()]
    for (let cut = 0; cut < 200; cut++) {
      const path = `${a.home}/${cut}`
      await attempt(a, async () => {
        await fs.promises.writeFile(path, 'synced', { flush: true })
        await fs.promises.appendFile(path, '12')
        await fs.promises.rename(path, `${path}.new`)
      })
      await a.cutPower()
      contents.add(read(path) ?? read(`${path}.new`))
      names.add([path, `${path}.new`].map(fs.existsSync).join())
    }
    expect([...contents]).to.have.members(['synced', 'synced1', 'synced12'])
    expect([...names]).to.have.members(['true,false', 'false,true'])
  })

  it('keeps a rename whose directory was synced, and whatever the tester wrote', async () => {
    for (let cut = 0; cut < 20; cut++) {
      fs.writeFileSync(`${a.home}/old`, `${cut}`)
      await attempt(a, () => {
        fs.renameSync(`${a.home}/old`, `${a.home}/new`)
        fs.fsyncSync(fs.openSync(a.home, 'r'))
      })
      await a.cutPower()
      expect(read(`${a.home}/new`)).to.equal(`${cut}`)
    }
  })

  it('fails the calls to a full, read-only or unreadable disk, but not those of the tester', async () => {
    const path = `${a.home}/file`
    a.disk.isFull = true
    fs.writeFileSync(path, 'text')
    expect(await attempt(a, () => fs.promises.appendFile(path, '!'))).to.equal('ENOSPC')
    expect(await attempt(a, () => fs.statfsSync(path).bavail)).to.equal(0)
    a.disk.isReadOnly = true
    expect(await attempt(a, () => fs.rmSync(path))).to.equal('EROFS')
    a.disk.faultyPaths = /blocks/
    expect(await attempt(a, () => fs.appendFileSync(path, '!'))).to.equal(undefined)
    a.disk.unreadable = /file/
    expect(await attempt(a, () => fs.promises.readFile(path))).to.equal('EIO')
    expect(read(path)).to.equal('text!')
  })

  it('tells a watcher of the tester’s write, and stamps the file by the clock of its machine', async () => {
    a.clockErrorMs = 3_600_000
    const watcher = await attempt(a, () => fs.watch(a.home))
    fs.writeFileSync(`${a.home}/note`, 'text')
    expect(await once(watcher, 'change')).to.deep.equal(['rename', 'note'])
    expect(fs.statSync(`${a.home}/note`).mtimeMs - Date.now()).to.be.closeTo(3_600_000, 2)
    expect((await attempt(a, () => new Date())) - Date.now()).to.equal(3_600_000)
  })

  it('holds the data of one direction while it is cut', async () => {
    const { atA, atB, seen } = await connect()
    network.cut(a, b)
    atA.write('there')
    atB.write('back')
    await delay(5000)
    expect(seen).to.deep.equal({ a: ['back'], b: [] })
    network.mend(a, b)
    await delay(2000)
    expect(seen.b).to.deep.equal(['there'])
  })

  it('delays data by the latency and the bandwidth of a slow link', async () => {
    const { atA, atB } = await connect()
    network.slow(a, b, { delayMs: 500, bytesPerSecond: 1000 })
    const sentMs = state.nowMs
    atA.write(Buffer.alloc(2000))
    await once(atB, 'data')
    expect(state.nowMs - sentMs).to.be.closeTo(2500, 10)
  })

  it('lets a paused machine do nothing until it resumes', async () => {
    const { atA, seen } = await connect()
    b.pause()
    atA.write('late')
    await delay(5000)
    expect(seen.b).to.deep.equal([])
    b.resume()
    await delay(1)
    expect(seen.b).to.deep.equal(['late'])
  })

  it('tells a peer of a power cut only when the machine is on again', async () => {
    const { atA, seen } = await connect()
    await b.cutPower()
    atA.write('anybody?')
    await delay(5000)
    expect(seen.a).to.deep.equal([])
    await attempt(b, () => delay(2000))
    expect(seen.a).to.deep.equal(['ECONNRESET'])
  })

  it('fails the run for something that is not simulated, even if the program catches the error', async () => {
    const { onFailure } = state
    const failure = new Promise((resolve) => (state.onFailure = resolve))
    await attempt(a, () => fs.watchFile(a.home, () => undefined))
    state.onFailure = onFailure
    expect(String(await failure)).to.include('fs.watchFile is not simulated')
  })
})
