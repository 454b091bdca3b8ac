// A process of scale-fed.ts. It takes the recorded inputs as a validator or as a site, and prints what that cost.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { deserialize } from 'node:v8'
import { certificateCodec, checkFinal, DOMAIN, voteBody } from '../../consensus/chain/index.ts'
import { cellMessageCodec } from '../../consensus/chain/summary-messages.ts'
import { createLog } from '../../node/base/telemetry/log.ts'
import { createEpochPorts } from '../../node/mesh/chain/epoch-ports.ts'
import { EpochRecord } from '../../node/mesh/chain/epoch-record.ts'
import { thinEpoch } from '../../node/mesh/chain/thin-epochs.ts'
import { cidText } from '../../consensus/light/text.ts'
import { honestMember } from '../simulation/mesh/crowd/member.ts'
import { CREATED, CrowdWorld, PERIOD_MS, type CrowdOptions, type Input } from '../simulation/mesh/crowd/world.ts'

/** The first epoch carries no summaries, and the second one warms the caches of keys. */
const WARM_EPOCHS = 2

const [folder, role] = process.argv.slice(2) as [string, string]
const { options, inputs }: { options: CrowdOptions; inputs: Input[] } = deserialize(
  await readFile(join(folder, 'inputs')),
)
const world = new CrowdWorld(options)
const [peer, ports, isValidator] = [world.watched, createEpochPorts(world.mesh), role === 'validator']
const cell = world.cells.find(({ members }) => members.includes(peer))!
const member = honestMember({ world, cell, peer, tell() {}, publish() {} })
const record = await EpochRecord.open({
  directory: join(folder, role),
  genesis: world.genesisDocument as never,
  meshId: cidText(world.mesh),
  mesh: world.mesh,
  peerId: peer.peerId,
  keep: 0,
  now: () => CREATED + 1 + world.time.now,
  isValidator,
  ports,
  fetchReports: async () => [],
  onFatal: fail,
  log: createLog({ level: 'silent', format: 'text' }).forComponent('kairos:bench'),
})
const { application } = record

function fail(cause: unknown): never {
  throw new Error(`the ${role} refuses what the crowd sent`, { cause })
}

async function finalize({ block: bytes, certificate: encoded }: Extract<Input, { type: 'epoch' }>): Promise<void> {
  const certificate = certificateCodec.decode(encoded)
  const { height, value } = certificate
  const epoch = { height, block: bytes, certificate: encoded }
  const taken = isValidator ? epoch : thinEpoch(epoch)
  const block = { value, bytes: taken.block }
  const followed = checkFinal(record.state, [taken.block, taken.certificate, !isValidator], ports.verify)
  if (typeof followed === 'string') fail(followed)
  if (isValidator) {
    const code = await application.check(block)
    if (code !== undefined) fail(code)
    await application.persist(block)
    // The crowd makes no prevotes. Verifying each precommit again costs the same.
    const body = voteBody(world.mesh, { height, round: 0, kind: 'precommit', value })
    for (const { validator, signature } of certificate.signatures) ports.verify(validator, DOMAIN.vote, body, signature)
    await record.wal!.append(height, [body])
    await record.wal!.append(height, [application.extension()])
  }
  await application.commit(block, certificateCodec.decode(taken.certificate))
  member.enter(record.state)
  world.report(peer, height + 1, [0, 0])
}

async function take(input: Input): Promise<void> {
  if (input.type === 'epoch') return finalize(input)
  if (!isValidator) return
  await world.run(input.at - world.time.now)
  if (input.type === 'report') member.report(input.bytes)
  else if (input.type === 'cell') member.receive(world.member(input.from), cellMessageCodec.decode(input.bytes))
  else {
    const opened = ports.openReport(input.bytes, '') ?? fail('a summary')
    application.reports.put(input.bytes, opened)
    member.summary(opened.summary!, input.bytes)
  }
}

let before = process.cpuUsage()
for (const input of inputs) {
  await take(input)
  if (input.type === 'epoch' && record.state.height === WARM_EPOCHS) before = process.cpuUsage()
}
const { user, system } = process.cpuUsage(before)
const cpu = (user + system) / 10 / ((record.state.height - WARM_EPOCHS) * PERIOD_MS)
console.log(JSON.stringify({ cpu, rssMb: process.resourceUsage().maxRSS / 1000 }))
await record.close()
