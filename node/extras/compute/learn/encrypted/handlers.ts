import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { readModel } from '../result.ts'
import { predictEncrypted, prepareEncrypted } from '../routes.ts'
import { maxRowNormOf, type Evaluator } from './evaluator.ts'

/** @param evaluator - undefined unless the operator has turned encrypted predictions on */
export function encryptedHandlers(node: NodeContext, evaluator: Evaluator | undefined): Handler[] {
  function enabled(): Evaluator {
    if (evaluator !== undefined) return evaluator
    throw new CodedError('E_ENCRYPTED_OFF', 'this node does not make encrypted predictions', {
      hint: 'use --local, or ask its operator to set learn.encrypted_predictions to true and restart it',
    })
  }
  return [
    serve(prepareEncrypted, async ({ params, signal }) => {
      const ready = enabled()
      const model = await readModel(node, params.model, signal)
      const maxRowNorm = maxRowNormOf(model)
      ready.prepare()
      return { cid: model.cid, inputs: model.inputs, maxRowNorm }
    }),
    serve(predictEncrypted, async ({ params, signal }) => {
      const ready = enabled()
      const model = await readModel(node, params.model, signal)
      if (model.cid !== params.cid)
        throw new CodedError('E_MODEL_INPUT', `the model ${params.model} has changed to another version`, {
          hint: 'predict again',
        })
      const requests = params.ciphertexts.map((text) => Buffer.from(text, 'base64'))
      const answers = await ready.evaluate(model, requests, signal)
      return { ciphertexts: answers.map((bytes) => bytes.toBase64()) }
    }),
  ]
}
