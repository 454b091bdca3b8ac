import { z } from 'zod'

const url = z.url({ protocol: /^https?$/ })

export const section = z
  .strictObject({
    llama_path: z.string().min(1).exactOptional().describe('Directory of llama-server, if it is not on the PATH.'),
    memory_bytes: z.int().min(1).exactOptional().describe('Memory for loaded models. The default is half of all.'),
    context: z.int().min(16).default(4096).describe('Most tokens in the context of a GGUF model.'),
    idle_s: z.number().positive().max(604_800).default(300).describe('A model is unloaded after this idle time.'),
    ollama_url: url.exactOptional().describe('An Ollama server whose models the cell offers.'),
    mlx_url: url.exactOptional().describe('An MLX server, or another with the OpenAI API.'),
  })
  .prefault({})
  .describe('Inference (docs/extras/models.md).')

export type ModelsConfig = z.output<typeof section>
