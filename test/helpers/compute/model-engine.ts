// Stands in for llama-server and llama-quantize, so that tests can make an engine crash or hang. It repeats the prompt.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'

const [program, ...args] = process.argv.slice(2)
const flag = (name: string): string => args[args.indexOf(name) + 1]

function quantize(): void {
  const bytes = readFileSync(args[0])
  bytes.writeUInt32LE(7, bytes.indexOf('general.file_type') + 'general.file_type'.length + 4)
  writeFileSync(args[1], bytes)
}

async function answer(request, response): Promise<void> {
  const end = (status: number, value: object): void => response.writeHead(status).end(JSON.stringify(value))
  if (request.headers.authorization !== `Bearer ${process.env['LLAMA_API_KEY']}`) return end(401, {})
  if (request.url === '/health') return end(200, { status: 'ok' })
  const body = await json(request)
  const text = body.input ?? body.messages.at(-1).content
  if (existsSync(join(dirname(program), 'crash'))) process.exit(1)
  if (text.length > Number(flag('--ctx-size')) / Number(flag('--parallel')))
    return end(400, { error: { message: 'the request exceeds the available context size' } })
  if (body.input) return end(200, { data: [{ embedding: [0.5, text.length] }], usage: { prompt_tokens: 1 } })
  const message = { role: 'assistant', content: text }
  if (!body.stream) return end(200, { object: 'chat.completion', choices: [{ message, finish_reason: 'stop' }] })
  const send = (choice: object) => response.write(`data: ${JSON.stringify({ choices: [choice] })}\n\n`)
  for (const content of text.split(/(?= )/)) send({ delta: { content }, finish_reason: null })
  if (text === 'hang') return
  send({ delta: {}, finish_reason: 'stop' })
  response.end('data: [DONE]\n\n')
}

if (program.endsWith('llama-quantize')) quantize()
else createServer(answer).listen(flag('--host'))
