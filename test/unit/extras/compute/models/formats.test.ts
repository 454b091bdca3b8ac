import { expect } from 'chai'
import * as fc from 'fast-check'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { checkPath } from '../../../../../node/extras/compute/models/formats/paths.ts'
import { chooseVariant } from '../../../../../node/extras/compute/models/formats/variant.ts'
import { Importer } from '../../../../../node/extras/compute/models/importer.ts'
import { gguf, safetensors, safetensorsHeader, tinyLlama } from '../../../../helpers/compute/model-files.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { rounds } from '../../../../helpers/seeds.ts'

/** @returns the file, and the size of each block by its CID */
async function store(path: string, bytes: Buffer, chunkBytes = 65_536) {
  const blocks = new Map<string, number>()
  const importer = new Importer(
    async (cid, block) => void blocks.set(`${cid}`, block.length),
    new AbortController().signal,
  )
  const starts = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, index) => index * chunkBytes)
  const file = await importer.file({
    path,
    size: bytes.length,
    content: starts.map((at) => bytes.subarray(at, at + chunkBytes)),
  })
  await importer.flush()
  return { file, blocks }
}

const refusal = (path: string, bytes: Buffer) =>
  store(path, bytes).then(
    () => 'accepted',
    (error) => `${error.code} ${error.message}`,
  )
const tensor = (begin: number, end: number) => ({ dtype: 'U8', shape: [end - begin], data_offsets: [begin, end] })
const withData = (entries: object, length: number) => Buffer.concat([safetensorsHeader(entries), Buffer.alloc(length)])

describe('the files of a model', () => {
  inFull.it('share every tensor that did not change, although the header has grown', async () => {
    const seeds = [...'abcdefghijkl']
    const before = await store('m.safetensors', safetensors(seeds, 1_100_000))
    const after = await store('m.safetensors', safetensors(seeds.with(5, 'tuned'), 1_100_000, { step: '2' }))
    const added = [...after.blocks].filter(([cid]) => !before.blocks.has(cid)).reduce((sum, [, size]) => sum + size, 0)
    expect(added).to.be.within(1_100_000, 1_105_000)
  })

  inFull.it('get the same CID however their bytes arrive, and GGUF is cut at its tensors', async () => {
    const [whole, dribbled] = [await store('m.gguf', tinyLlama()), await store('m.gguf', tinyLlama(), 7)]
    expect(`${dribbled.file.cid}`).to.equal(`${whole.file.cid}`)
    expect(whole.file.header).to.include({ task: 'chat', context: 256, quantisation: 'F32' })
    expect(whole.file.header.cuts).to.have.length(12)
  })

  it('are refused if their header is corrupt', async () => {
    const data = Buffer.alloc(64)
    const two = (offset: number) =>
      gguf({}, [
        { name: 'a', shape: [16], type: 0, data },
        { name: 'b', shape: [16], type: 0, data, offset },
      ])
    const cases: [string, Buffer, RegExp][] = [
      ['safetensors', withData({ a: tensor(0, 8), b: tensor(4, 12) }, 12), /overlap/],
      ['safetensors', withData({ a: tensor(0, 2 ** 40) }, 8), /beyond the end/],
      ['safetensors', withData({ a: tensor(0, 4) }, 8), /belong to no tensor/],
      ['safetensors', withData({ a: { ...tensor(0, 8), shape: [9] } }, 8), /do not match/],
      ['safetensors', Buffer.alloc(64, 0xff), /beyond the end/],
      ['safetensors', Buffer.alloc(0), /beyond the end/],
      ['safetensors', Buffer.alloc(2 ** 24 + 8).fill(1, 3, 4), /larger than 16 MiB/],
      ['gguf', two(32), /overlap/],
      ['gguf', two(2 ** 50), /beyond the end/],
      ['gguf', tinyLlama().subarray(0, -1), /beyond the end/],
      ['gguf', tinyLlama().fill(0xff, 8, 16), /claims/],
      ['onnx', Buffer.from('<html>not found</html>'), /not an ONNX model/],
    ]
    for (const [format, bytes, reason] of cases)
      expect(await refusal(`m.${format}`, bytes))
        .to.match(/^E_MODEL_CORRUPT/)
        .and.match(reason)
  })

  it('fail only with a coded error when any byte of the header is changed', async () => {
    const files = [
      ['m.gguf', tinyLlama()],
      ['m.safetensors', safetensors(['a', 'b'])],
    ] as const
    const changed = fc.property(
      fc.constantFrom(...files),
      fc.nat(600),
      fc.nat(255),
      async ([path, bytes], at, value) => {
        await store(path, Buffer.from(bytes).fill(value, at, at + 1)).catch((error) =>
          expect(error).to.be.instanceOf(CodedError),
        )
      },
    )
    await fc.assert(changed, { seed: 45, numRuns: rounds(150) })
  })

  it('are refused if they are pickles, whatever their name', async () => {
    for (const path of ['m.safetensors', 'm.gguf', 'vocab.txt'])
      for (const start of ['\x80\x04\x95', 'PK\x03\x04archive/data.pkl'])
        expect(await refusal(path, Buffer.from(start.padEnd(64, '.'), 'latin1'))).to.match(/^E_MODEL_UNSAFE .* pickle/)
  })

  it('cannot have a path that leaves the directory', () => {
    for (const path of ['../a', '/a', 'a/../../b', 'a\\..\\b', 'C:a', 'a//b', 'a\0', '__proto__'])
      expect(() => checkPath(path), path).to.throw(/not a plain path/)
  })

  it('are those of one variant, with all its shards', () => {
    const paths = [
      'config.json',
      'pytorch_model.bin',
      'a-Q8_0-00001-of-00002.gguf',
      'a-Q8_0-00002-of-00002.gguf',
      'a-Q4_K_M.gguf',
    ]
    expect(chooseVariant(paths, { where: 'x' })).to.deep.equal(['config.json', 'a-Q4_K_M.gguf'])
    expect(chooseVariant(paths, { where: 'x', file: 'q8_0' })).to.deep.equal(['config.json', ...paths.slice(2, 4)])
    expect(() => chooseVariant(paths, { where: 'x', file: 'gguf' })).to.throw(/several variants/)
    expect(() => chooseVariant(paths.slice(0, 2), { where: 'x' })).to.throw(/pickle/)
  })
})
