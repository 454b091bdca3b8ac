import { CID } from 'multiformats/cid'
import { sealBlock } from '../../../consensus/chain/block.ts'
import { applyBlock, certificateCodec, DOMAIN, voteBody } from '../../../consensus/chain/index.ts'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { peerIdOfKey } from '../../../node/base/sealing/node-key.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { createLog } from '../../../node/base/telemetry/log.ts'
import { createEpochPorts } from '../../../node/mesh/chain/epochs/epoch-ports.ts'
import { LocalChain } from '../../../node/mesh/chain/epochs/local-chain.ts'
import { requireMembership } from '../../../node/mesh/membership/files.ts'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { meshIdOf } from '../../../protocols/admission/index.ts'
import { Pen } from '../../helpers/chain/mesh-pen.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { eventually } from '../../helpers/processes.ts'
import type { Figure, Report } from '../figure.ts'

const HEIGHT = 1_000_000
const LONGEST_MS = 180_000
const NOISE = { KAIROS_SIGNAL_SYNTHETIC_SHAPE: 'noise' }
const METHOD =
  'The time runs from `kairos invite` to the first epoch that counts the site, with a process for each node and an epoch a second. The million epochs were not computed: the founder signs an epoch of that height, as if it had pruned the earlier ones. A new node fetches only the newest epoch in either case.'

/** Measures how long a new site needs to be counted in a mesh whose chain is long and pruned. */
export async function benchCatchUp(): Promise<Report> {
  const mesh = await Operators.open()
  try {
    await mesh.init('one')
    await mesh.runApart('one', NOISE)
    await mesh.reach(3, ['one'])
    await mesh.end('one')
    await raiseHeight(mesh)
    await mesh.runApart('one', NOISE)
    await mesh.reach(HEIGHT + 3, ['one'])
    return { figures: [await untilCounted(mesh, 'light'), await untilCounted(mesh, 'full')], remarks: [METHOD] }
  } finally {
    await mesh.close()
  }
}

async function untilCounted(mesh: Operators, role: string): Promise<Figure> {
  const since = performance.now()
  await mesh.join(role, 'one', role)
  await mesh.runApart(role, NOISE)
  const isCounted = async (): Promise<boolean> => {
    const epoch = await mesh.call<EpochDocument>('one', 'epochs/show?height=latest')
    return epoch.ok && epoch.data.reportRows.some(({ name, counted }) => name === role && counted)
  }
  await eventually(`the ${role} site is counted`, isCounted, LONGEST_MS)
  const name = `a new ${role} site in a mesh at epoch 1 000 000, until it is counted`
  return { name, value: (performance.now() - since) / 1000, unit: 's', target: '≤ 30' }
}

async function raiseHeight({ stage }: Operators): Promise<void> {
  const paths = resolvePaths({ path: stage.path('one'), env: {} })
  const { genesis } = await requireMembership(paths)
  const mesh = CID.parse(meshIdOf(genesis)).bytes
  const pen = await Pen.of(await loadNodeKey(paths.key), mesh)
  const localChain = await LocalChain.open({
    directory: stage.path('one', 'mesh'),
    genesis,
    meshId: meshIdOf(genesis),
    mesh,
    peerId: await peerIdOfKey(paths.key),
    keep: 0,
    now: Date.now,
    isValidator: false,
    ports: createEpochPorts(mesh),
    fetchReports: async () => [],
    onFatal: console.error,
    log: createLog({ level: 'silent', format: 'text' }).forComponent('kairos:bench'),
  })
  const before = { ...localChain.state, height: HEIGHT - 1 }
  const { header } = (await localChain.final(1))!.block
  const lists = { precommits: null, reports: [], attestations: [], governance: [], evidence: [] }
  const { bytes, block } = sealBlock(before, { ...header, time: Date.now() }, lists)
  const vote = { height: HEIGHT, round: 0, value: block.value }
  const signature = pen.sign(DOMAIN.vote, voteBody(mesh, { ...vote, kind: 'precommit' }))
  const certificate = certificateCodec.encode({ ...vote, signatures: [{ validator: pen.key, signature }] })
  const epoch = { value: block.value, block: bytes, certificate }
  await localChain.skipTo({ epoch, state: applyBlock(before, block) }, 'genesis')
  await localChain.close()
}
