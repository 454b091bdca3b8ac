import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { encryptedScores } from '../../../node/extras/compute/learn/encrypted/client.ts'
import { findSeal } from '../../../node/extras/compute/learn/encrypted/library.ts'
import { Scheme } from '../../../node/extras/compute/learn/encrypted/scheme.ts'
import { readExamples } from '../../../node/extras/compute/learn/examples.ts'
import { Slices } from '../../../node/extras/compute/learn/slices.ts'
import { predictCaptured, rowsIn } from '../../helpers/compute/encrypted-predictions.ts'
import { startKairos } from '../../helpers/kairos.ts'
import type { Operators } from '../../helpers/chain/operators.ts'
import { quantile, type Figure } from '../figure.ts'

const ROUNDS = 9
/** The node's process for a request loads SEAL within this time. */
const LOAD_MS = 2000

/** Makes a key, encrypts one row, has the node evaluate it, and decrypts. Both sides have loaded SEAL. */
async function roundTripMs(mesh: Operators, model: string, file: string): Promise<number> {
  using scheme = await Scheme.open(findSeal(mesh.stage.path('beta'), 'this machine'))
  const times: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const { cid, inputs, maxRowNorm } = (await mesh.call('beta', 'learn/prepare-encrypted', { model })).data
    const [row] = await readExamples(await readFile(file, 'utf8'), inputs, { slices: new Slices() })
    await delay(LOAD_MS)
    const exchange = async (ciphertexts) =>
      (await mesh.call('beta', 'learn/predict-encrypted', { model, cid, ciphertexts })).data.ciphertexts
    const began = performance.now()
    await encryptedScores(scheme, [row], { classes: inputs.classes.length, maxRowNorm }, exchange)
    times.push(performance.now() - began)
  }
  return quantile(times, 0.5)
}

export async function encryptedFigures(mesh: Operators, model: string, file: string, scale: number): Promise<Figure[]> {
  const { stage } = mesh
  const plain = (await stage.json('beta', ['model', 'predict', model, file])).predictions
  const { predictions, sent } = await predictCaptured(stage, 'beta', model, file)
  const differing = plain.filter(({ label }, at) => label !== predictions[at].label).length
  const errors = plain.map(({ probability }, at) => Math.abs(probability - predictions[at].probability))
  const tripMs = await roundTripMs(mesh, model, file)
  const began = performance.now()
  const command = startKairos(['--path', stage.path('beta'), 'model', 'predict', model, file, '--encrypted'])
  const { code, stderr } = await stage.watch(command).end
  if (code !== 0) throw new Error(`not predicted: ${stderr}`)
  const commandMs = performance.now() - began
  return [
    { name: 'an encrypted prediction of 64 columns, whole round trip', value: tripMs, unit: 'ms', target: '≤ 100' },
    { name: `${plain.length} encrypted predictions, the whole command`, value: commandMs, unit: 'ms' },
    { name: 'encrypted predictions that differ from plain ones', value: differing, unit: '', target: '≤ 0' },
    { name: 'largest difference of their probabilities', value: 100 * Math.max(...errors), unit: '%', target: '≤ 0.1' },
    { name: 'rows found in the captured requests', value: await rowsIn(sent, file, scale), unit: '', target: '≤ 0' },
  ]
}
