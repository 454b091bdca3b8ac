import * as dagPb from '@ipld/dag-pb'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { initialState } from '../../../../../consensus/cell-state/index.ts'
import { OWNER } from '../../../../../node/base/http/caller.ts'
import { planJob } from '../../../../../node/extras/compute/jobs/routes.ts'
import { runSpec } from '../../../../../node/extras/compute/jobs/run-spec.ts'
import { specCodec } from '../../../../../node/extras/compute/jobs/spec.ts'
import { submissionOf } from '../../../../../node/extras/compute/jobs/submission.ts'
import { limitedCaller } from '../../../../../node/extras/state/tokens/caller.ts'
import { parseRights } from '../../../../../node/base/http/right-list.ts'

const inline = (length: number) => CID.createV1(0x55, identity.digest(new Uint8Array(length))).toString()
const PROGRAM = inline(1)
const { signal } = new AbortController()

describe('the inputs of a job', () => {
  const node = {
    cellState: { tree: initialState().tree },
    content: { has: async () => false, guardOf: () => undefined },
    membership: { self: { cell: 'a' }, members: () => [] },
    chain: { state: { operators: [] } },
    use: () => ({ resolvePath: async () => PROGRAM }),
  }
  const token = (...rights: string[]) =>
    limitedCaller({ name: 'token:app', subject: 'app', rights: parseRights(rights), policy: () => undefined })
  /** Returns the job as the members would decode it, or the code of the refusal. */
  const submit = (more: object, caller = OWNER) =>
    submissionOf(node, planJob.params.parse({ program: PROGRAM, ...more }), { caller, signal }).then(
      ({ spec }) => specCodec.decode(spec),
      ({ code }) => code,
    )

  it('may not have a CID that the members could not decode', async () => {
    expect(await submit({ stdin: inline(128) })).to.include({ stdin: inline(128) })
    expect(await submit({ stdin: inline(200) })).to.equal('E_INVALID_INPUT')
  })

  it('need the right to read a name', async () => {
    expect(await submit({ stdin: '@site' }, token('content.read'))).to.equal('E_FORBIDDEN')
    expect(await submit({ stdin: '@site' }, token('content.read', 'name.read:site'))).to.include({ stdin: PROGRAM })
  })

  it('need the right to read the result of an earlier job', async () => {
    expect(await submit({ after: inline(2) }, token(`content.read:${PROGRAM}`))).to.equal('E_FORBIDDEN')
    expect(await submit({ after: inline(2) }, token('content.read'))).to.equal('E_FORBIDDEN')
    expect(await submit({ after: inline(2) }, token('content.read', 'job.read'))).to.include({ after: inline(2) })
  })

  it('cannot fill the memory of the node with long names', async () => {
    const Links = Array.from({ length: 100 }, (_, at) => ({
      Name: `${at + 100}`.padEnd(1e6, 'x'),
      Hash: CID.parse(PROGRAM),
    }))
    const bytes = dagPb.encode({ Data: Uint8Array.of(8, 1), Links })
    const directory = CID.createV1(dagPb.code, identity.digest(new Uint8Array(2)))
    const get = async (cid) => (cid.equals(directory) ? bytes : new Uint8Array(1))
    const sandbox = { run: (_task, { source }) => source.list(`${directory}`) }
    const outcome = await runSpec({ get, sandbox }, { program: PROGRAM, inputs: {} }, { signal })
    expect(outcome.message).to.match(/more than 32 MB/)
  })
})
