// Takes two simulated nodes through a folder, a token, a policy and power cuts. It needs --expose-gc, and prints JSON.
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { boot, buildProgram, type Machine } from '../simulation/system/index.ts'
import { SEED } from './seeds.ts'

const RESTARTS = 3
const RULE = '@id("locked") forbid (principal, action == Action::"name.set", resource == Area::"prod");'

const system = await boot({ seed: SEED, program: await buildProgram() })
const [ash, bay] = [system.machine('ash'), system.machine('bay')]
const spawn = (machine: Machine, line: string) => machine.spawn(['--path', `${machine.home}/node`, ...line.split(' ')])
const setUp = ({ name, host }: Machine): string => `--name ${name} --listen /ip4/${host}/tcp/4001 --profile test`

async function run(machine: Machine, line: string): Promise<string> {
  const { code, stdout, stderr } = await spawn(machine, line).end
  assert.equal(code, 0, `${line}: ${stderr}`)
  return stdout.trim()
}

async function start(machine: Machine): Promise<void> {
  const node = spawn(machine, 'run')
  assert(await node.ready, node.stderr)
  await delay(2000)
}

async function measureHeapAfterRestarts(restarts: number): Promise<number> {
  for (let done = 0; done < restarts; done++) {
    await bay.cutPower()
    await start(bay)
  }
  globalThis.gc!({ type: 'major', execution: 'sync', flavor: 'last-resort' })
  return process.memoryUsage().heapUsed
}

await run(ash, `init ${setUp(ash)}`)
await start(ash)
await run(bay, `join ${await run(ash, 'invite -q')} ${setUp(bay)}`)
await start(bay)
mkdirSync(`${ash.home}/notes`)
await run(ash, `folder add ${ash.home}/notes`)
await run(ash, 'folder share notes bay')
await run(bay, `folder join notes ${bay.home}/notes`)
writeFileSync(`${ash.home}/notes/large`, Buffer.alloc(400_000, 'text'))
await delay(10_000)
assert(existsSync(`${bay.home}/notes/large`), 'the file has not arrived')
writeFileSync(`${system.root}/policy`, RULE)
await run(ash, `policy set ${system.root}/policy`)
await run(ash, 'token create shop --allow pin.read')
await run(ash, `backup -o ${system.root}/backup`)
await spawn(ash, 'doctor').end
const heapBytes = await measureHeapAfterRestarts(1)
const bytesPerRestart = ((await measureHeapAfterRestarts(RESTARTS)) - heapBytes) / RESTARTS
console.log(JSON.stringify({ digest: system.digest(), bytesPerRestart }))
system.close()
