import { InvalidArgumentError, Option, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { countArgument, examples, type Register } from '../../../base/cli/program.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, printableLines } from '../../../base/cli/text.ts'
import { registerWriting } from './cli-registry.ts'
import * as route from './routes.ts'
import { EFFORTS } from './schemas.ts'
import { historyText, modelsText, modelText, psText } from './text.ts'

const MAX_INPUT_BYTES = 4_194_304

interface RunFlags {
  system?: string
  maxTokens?: number
  temperature?: number
  reasoningEffort?: (typeof EFFORTS)[number]
}

export const register: Register = (program, io) => {
  const model = program
    .command('model')
    .description('download, keep and run language models, embedding models and voices')
  examples(
    model,
    'kairos model pull Xenova/all-MiniLM-L6-v2 --name minilm',
    'kairos model embed minilm "The weather is lovely today."',
  )
  registerWriting(model, io)
  routeVerb(model, io, route.listModels, {
    description: 'list the models of the cell',
    examples: ['kairos model ls'],
    isTable: true,
    text: modelsText,
  })
  routeVerb(model, io, route.showModel, {
    description: 'describe a model and list its files',
    examples: ['kairos model show minilm'],
    isTable: true,
    text: modelText,
  })
  routeVerb(model, io, route.showModelHistory, {
    description: `list the versions of a model; ${kairos('name set NAME CID')} goes back to one`,
    examples: ['kairos model history smol -l'],
    isTable: true,
    text: historyText,
  })
  routeVerb(model, io, route.removeModel, {
    description: 'remove a model and unpin its versions',
    examples: ['kairos model rm smol'],
    text: ({ name, cid }) => printable(`removed ${name} ${cid}`),
  })
  routeVerb(model, io, route.listLoadedModels, {
    description: 'show the engines, loaded models and queues of every member',
    examples: ['kairos model ps'],
    text: psText,
  })
  registerRun(model, io)
  registerEmbed(model, io)
}

function registerRun(model: Command, io: Io): void {
  const run = model
    .command('run')
    .description('ask a language model, and print its answer as it is generated')
    .argument('<model>', 'the name of the model')
    .argument('[prompt...]', 'the question; the default is stdin')
    .option('--system <text>', 'the system message')
    .option('-n, --max-tokens <n>', 'the maximum number of tokens to generate', countArgument(1))
    .option('--temperature <t>', 'from 0, which takes the likeliest token, to 2', temperatureArgument)
    .addOption(new Option('--reasoning-effort <effort>', 'how long a thinking model thinks first').choices(EFFORTS))
    .action(async (name: string, words: string[], flags: RunFlags) => {
      const params = { model: name, prompt: isStdin(words) ? await stdinText(io) : words.join(' '), ...flags }
      if (io.flags.json) return io.document(await createClient(io).ask(route.chatWithModel, params), () => '')
      let [last, reason, hasThought]: [string, string | null, boolean] = ['', null, false]
      try {
        for await (const { text, reasoning, finishReason } of createClient(io).rows(route.runModel, params)) {
          if (reasoning !== undefined && !hasThought && last === '') io.note('The model is thinking.')
          hasThought ||= reasoning !== undefined
          // A model's text must not control the terminal.
          await io.write(printableLines(text.replaceAll('\r', '')))
          ;[last, reason] = [text || last, finishReason ?? reason]
        }
      } finally {
        if (last !== '' && !last.endsWith('\n')) await io.write('\n')
      }
      if (reason === 'length') io.note('The answer is incomplete: it reached --max-tokens or the end of the context.')
      if (hasThought && last === '')
        io.note('The model only thought, and gave no answer. Allow more tokens, or pass --reasoning-effort none.')
    })
  examples(
    run,
    'kairos model run smol "What is the capital of France?"',
    'kairos model run smol --system Summarise. < notes.txt',
  )
}

function registerEmbed(model: Command, io: Io): void {
  const embed = model
    .command('embed')
    .description('print the vector of each text as a line of JSON')
    .argument('<model>', 'the name of the model')
    .argument('[texts...]', 'the texts; the default is each line of stdin')
    .action(async (name: string, texts: string[]) => {
      const input = isStdin(texts) ? (await stdinText(io)).replace(/\r?\n$/, '').split(/\r?\n/) : texts
      const empty = input.indexOf('')
      if (empty >= 0) throw new CodedError('E_INVALID_INPUT', `text ${empty + 1} is empty`)
      const answer = await createClient(io).ask(route.embedWithModel, { model: name, input })
      await io.document(answer, () => answer.vectors.map((vector) => JSON.stringify(vector)).join('\n'))
    })
  examples(
    embed,
    'kairos model embed minilm "The weather is lovely today."',
    'kairos model embed minilm < sentences.txt',
  )
}

function temperatureArgument(text: string): number {
  if (/^\d*\.?\d+$/.test(text) && Number(text) <= 2) return Number(text)
  throw new InvalidArgumentError('Give a number from 0 to 2.')
}

function isStdin(words: readonly string[]): boolean {
  return words.length === 0 || (words.length === 1 && words[0] === '-')
}

async function stdinText(io: Io): Promise<string> {
  if (io.stdin.isTTY === true)
    throw new CodedError('E_USAGE', 'the text is missing', { hint: 'give it as an argument, or pipe it in' })
  return (await readBytes(io, '-', MAX_INPUT_BYTES)).toString()
}
