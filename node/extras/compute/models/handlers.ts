import { Readable } from 'node:stream'
import { z } from 'zod'
import { bytes } from '../../../base/http/answer.ts'
import { mayAccess } from '../../../base/http/rights.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../../base/http/serve.ts'
import { WAV_TYPE, wavOf } from './audio.ts'
import { embed, type Inference } from './inference.ts'
import { askOnce, checked } from './messages.ts'
import * as route from './routes.ts'
import { speak } from './speech.ts'

const piece = z.string().nullish()
const content = z.object({ content: piece, reasoning: piece, reasoning_content: piece }).optional()
/** A completion, or one of its chunks. */
const completion = z.object({
  choices: z.array(z.object({ message: content, delta: content, finish_reason: z.string().nullish() })),
})

/** The routes of inference that the command line, the page and agents use. */
export function inferenceHandlers(inference: Inference): Handler[] {
  const chat = ({ params, signal }: Call<ParamsOf<typeof route.runModel>>, stream: boolean) => {
    const { model, system, prompt, temperature, maxTokens, reasoningEffort } = params
    const said = (role: string, text: string | undefined) => (text === undefined ? [] : [{ role, content: text }])
    const messages = [...said('system', system), ...(params.messages ?? []), ...said('user', prompt)]
    const request = { model, messages, stream, temperature, max_tokens: maxTokens, reasoning_effort: reasoningEffort }
    return inference.run(model, { type: 'chat', request }, signal)
  }
  return [
    serve(route.listModels, async ({ caller, signal }) => ({
      models: (await inference.list(signal)).filter(({ name }) => mayAccess(caller, 'model.read', name)),
    })),
    serve(route.listLoadedModels, async ({ caller, signal }) => {
      const { members, ...others } = await inference.ps(signal)
      const isVisible = ({ name }: { name: string }): boolean => mayAccess(caller, 'model.read', name)
      const visible = members.map((one) => ({
        ...one,
        loaded: one.loaded.filter(isVisible),
        served: one.served.filter(isVisible),
      }))
      return { members: visible, ...others }
    }),
    serve(route.chatWithModel, async (call) => {
      const { origin, messages } = await chat(call, false)
      return { ...textOf(await askOnce(messages, completion)), ...origin }
    }),
    serve(route.runModel, async function* (call) {
      const { origin, messages } = await chat(call, true)
      for await (const message of messages) {
        const row = textOf(checked(completion, message))
        if (row.text !== '' || 'reasoning' in row || row.finishReason !== null) yield { ...row, ...origin }
      }
    }),
    serve(route.embedWithModel, async ({ params: { model, input }, signal }) => {
      const { origin, vectors, tokens } = await embed(inference, model, [input].flat(), signal)
      return { vectors: vectors.map((vector) => [...vector]), tokens, ...origin }
    }),
    serve(route.speakWithModel, async (call) => {
      const { model, ...job } = call.params
      const sound = await speak(inference, model, { type: 'speak', ...job }, call.signal)
      return bytes(call, Readable.from([wavOf(sound)]), WAV_TYPE)
    }),
  ]
}

function textOf({ choices: [choice] }: z.output<typeof completion>) {
  const said = choice?.message ?? choice?.delta
  const reasoning = said?.reasoning_content || said?.reasoning
  return { text: said?.content ?? '', ...(reasoning ? { reasoning } : {}), finishReason: choice?.finish_reason ?? null }
}
