import { expect } from 'chai'
import { readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { modelCell } from '../../../helpers/compute/model-cell.ts'
import { safetensors, tinyLlama } from '../../../helpers/compute/model-files.ts'
import { COMMIT, installFakeLlama } from '../../../helpers/compute/model-servers.ts'
import { connect } from '../../../../node/app/library/client-node.ts'
import { needs } from '../../../helpers/systems.ts'

describe('models in a cell', () => {
  const { cell, hub, path, model, json, refused, folder, http, chat } = modelCell()

  it('pulls one variant, with an equal CID for an equal pull, and every member can read it', async () => {
    const files = {
      'model.safetensors': safetensors(['a', 'b'], 1_200_000),
      'config.json': Buffer.from('{"n_positions":64}'),
    }
    hub().repositories['org/Small'] = {
      files: { ...files, 'pytorch_model.bin': Buffer.from('\x80\x02') },
      stop: { at: 1_500_000, cuts: true },
    }
    const { cid, manifest } = await json('pull', 'org/Small')
    expect(manifest).to.include({ format: 'safetensors', revision: COMMIT, licence: 'mit', context: 64 })
    expect(manifest.files).to.have.keys(Object.keys(files))
    expect((await json('pull', 'org/Small', '--name', 'twin')).cid).to.equal(cid)
    hub().requests.length = 0
    expect((await model('pull', 'org/Small')).stdout).to.match(/^unchanged: small/)
    expect(hub().requests).to.deep.equal([])
    await cell().stage.did('b', ['get', '@small', '-o', path('got')])
    expect((await readFile(path('got', 'model.safetensors'))).equals(files['model.safetensors'])).to.equal(true)
    await json('rm', 'twin')
    expect((await json('show', 'small')).holders).to.include('a')
  })

  it('refuses wrong hashes, pickles, escaping paths, gated models and what exceeds the quota', async function () {
    needs(this, 'POSIX')
    const files = { 'model.safetensors': safetensors(['e']), 'config.json': Buffer.from('{"a":1}') }
    const huge = { siblings: [{ rfilename: 'model.safetensors', size: 10 ** 9 }] }
    const cases = [
      [{ files, damaged: { 'model.safetensors': safetensors(['f']) } }, /^3 .*its SHA-256 is/],
      [{ files, damaged: { 'config.json': Buffer.from('{"a":2}') } }, /^3 .*config.json is corrupt/],
      [{ files: { 'pytorch_model.bin': Buffer.alloc(9) } }, /^3 .*pickle/],
      [{ files: { '../model.safetensors': safetensors(['e']) } }, /^3 .*not a plain path/],
      [{ files, info: huge }, /^6 .*does not fit/],
      [{ files, info: { gated: 'auto' } }, /^4 .*shared with mesh[^]*--yes/],
    ]
    for (const [repository, expected] of cases) {
      hub().repositories['org/bad'] = repository
      expect(await refused('pull', 'org/bad', '--share', 'mesh')).to.match(expected)
    }
    await symlink(path('a', 'api'), join(await folder('linked', files), 'vocab.txt'))
    expect(await refused('add', path('linked'), '--name', 'bad')).to.match(/^3 .*link that leaves/)
    const summed = await folder('summed', { ...files, SHA256SUMS: `${'0'.repeat(64)}  model.safetensors\n` })
    expect(await refused('pull', summed, '--name', 'bad')).to.match(/^3 .*SHA256SUMS/)
    expect(await refused('show', 'bad')).to.match(/no model called bad/)
    await cell().stage.did('a', ['model', 'pull', 'org/bad', '--share', 'mesh', '--yes'], {
      env: { HF_ENDPOINT: hub().url, HF_TOKEN: 'hf_x' },
    })
    expect(hub().requests.at(-1).token).to.equal('Bearer hf_x')
    expect(await cell().stage.did('a', ['share', 'ls'])).to.match(/^name +bad +mesh/m)
    expect(await refused('pull', 'org/bad')).to.match(/^4 .*shared with mesh/)
    await json('pull', 'org/bad', '--share', 'none')
    expect(await cell().stage.did('a', ['share', 'ls'])).to.not.match(/^name/m)
  })

  it('says what to install without an engine, and then runs the model on a member that has one', async () => {
    const { cid } = await json('add', await folder('tiny', { 'tiny.gguf': tinyLlama() }))
    expect(await refused('run', 'tiny', 'hello')).to.match(/^5 .*needs llama-server[^]*brew install llama.cpp/)
    expect(await refused('run', 'small', 'hello')).to.match(/^3 .*safetensors[^]*convert_hf_to_gguf/)
    await installFakeLlama(path('llama-b'))
    expect((await model('run', 'tiny', 'hello \u001b[2J there')).stdout).to.equal('hello �[2J there\n')
    const answer = await chat('one two', { stream: true })
    expect([answer.headers.get('x-kairos-node'), answer.headers.get('x-kairos-cid')]).to.deep.equal(['b', cid])
    expect(await answer.text()).to.match(/"one".*"model":"tiny"[^]*" two"[^]*data: \[DONE\]\n\n$/)
  })

  it('answers in OpenAI’s format under the right model.use, also through other transports', async () => {
    await json('add', await folder('vectors', { 'v.gguf': tinyLlama('v', { isEmbedding: true }) }))
    const { token } = await cell().stage.json('a', ['token', 'create', 'chat', '--allow', 'model.use:tiny'])
    const errorOf = async (asked) => `${(await asked).status} ${(await (await asked).json()).error.code}`
    expect((await (await http('/v1/models', undefined, { token })).json()).data.map(({ id }) => id)).to.deep.equal([
      'tiny',
    ])
    expect((await (await chat('hi', {}, { token })).json()).choices[0].message.content).to.equal('hi')
    const errors = [
      http('/v1/embeddings', { model: 'vectors', input: 'a' }, { token }),
      chat('hi', {}, { token: 'wrong' }),
      chat('hi', { model: 'nothing' }),
      chat('x'.repeat(257)),
      http('/v1/embeddings', { model: 'vectors', input: ['a', 'x'.repeat(257)] }),
      chat('hi', { model: 'vectors' }),
    ]
    expect(await Promise.all(errors.map(errorOf))).to.deep.equal([
      '403 E_FORBIDDEN',
      '401 invalid_api_key',
      '404 model_not_found',
      '400 context_length_exceeded',
      '400 context_length_exceeded',
      '400 E_MODEL_INPUT',
    ])
    const { data } = await (await http('/v1/embeddings', { model: 'vectors', input: ['a', 'bb'] })).json()
    expect(data.map(({ embedding }) => embedding)).to.deep.equal([
      [0.5, 1],
      [0.5, 2],
    ])
    const client = await connect({ path: path('a'), token })
    const request = { model: 'tiny', prompt: 'hello' }
    expect(await client.models.chat(request).finally(() => client.close())).to.include({ text: 'hello', node: 'b' })
  })
})
