// Streams breathing cues on the clock of the mesh, so that everybody who listens breathes together, on whichever node.
//
//   kairos function deploy breath breath.ts --allow time.read
//   curl -N "$(kairos function url breath)cues"

interface Env {
  call(skill: string): Promise<{ unixMs: number }>
}

const HALF_BREATH_MS = 5000
const PAGE = `<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Breathe with the mesh</title>
<style>:root{color-scheme:light dark}body{font:3rem system-ui;text-align:center;margin-top:35vh}</style>
<main aria-live="polite"></main>
<script>
new EventSource('cues').onmessage = ({ data }) => {
  document.querySelector('main').textContent = 'Breathe ' + JSON.parse(data).cue
}
</script>
</html>
`

async function* cues(env: Env): AsyncGenerator<Uint8Array> {
  for (let last = -1; ;) {
    const { unixMs } = await env.call('time')
    const half = Math.floor(unixMs / HALF_BREATH_MS)
    const cue = { cue: half % 2 === 0 ? 'in' : 'out', sinceMs: half * HALF_BREATH_MS }
    if (half > last) yield new TextEncoder().encode(`data: ${JSON.stringify(cue)}\n\n`)
    last = half
    await new Promise((resolve) => setTimeout(resolve, cue.sinceMs + HALF_BREATH_MS - unixMs))
  }
}

export default {
  fetch(request: Request, env: Env): Response {
    if (new URL(request.url).pathname !== '/cues')
      return new Response(PAGE, { headers: { 'content-type': 'text/html; charset=utf-8' } })
    const headers = { 'content-type': 'text/event-stream', 'cache-control': 'no-store' }
    return new Response(ReadableStream.from(cues(env)), { headers })
  },
}
