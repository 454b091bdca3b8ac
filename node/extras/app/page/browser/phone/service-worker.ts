/** The page's service worker, which also takes the files of the share sheet. */
import '../service-worker.ts'
import { enqueue } from './records.ts'

interface Fetch extends Event {
  request: Request
  respondWith(answer: Promise<Response>): void
}

addEventListener('fetch', (event) => {
  const { request } = event as Fetch
  if (request.method === 'POST' && new URL(request.url).pathname === '/share')
    (event as Fetch).respondWith(receive(request))
})

/** Any website can post here, so the files only wait until the person confirms them on the page. */
async function receive(request: Request): Promise<Response> {
  try {
    for (const file of (await request.formData()).getAll('files')) if (file instanceof File) await enqueue(file)
    return Response.redirect('/', 303)
  } catch {
    return Response.redirect('/#not-shared', 303)
  }
}
