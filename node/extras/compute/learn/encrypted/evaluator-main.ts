// A process that evaluates one request. The node kills it afterwards.
import { Layout } from './layout.ts'
import { Key, Scheme } from './scheme.ts'

export interface Task {
  classes: number
  weights: Float64Array
  requests: Uint8Array[]
}

async function warmed(): Promise<Scheme> {
  const scheme = await Scheme.open(process.argv[2]!)
  // WebAssembly is compiled at its first use, which should not delay the request.
  const layout = new Layout(2, 2)
  using key = new Key(scheme, layout)
  scheme.evaluate(layout, new Float64Array(4), key.encrypt([]), 0)
  return scheme
}

const ready = warmed()

process.once('message', async ({ classes, weights, requests }: Task) => {
  const [scheme, layout] = [await ready, new Layout(weights.length / classes, classes)]
  const answersTo = (request: Uint8Array): Uint8Array[] =>
    Array.from({ length: layout.answers }, (_, answer) => scheme.evaluate(layout, weights, request, answer))
  try {
    process.send!(requests.flatMap(answersTo))
  } catch {
    process.send!(null)
  }
})
