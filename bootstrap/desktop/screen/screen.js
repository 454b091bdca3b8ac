// Draws the screen that the controller has put into the address (../controller/screens.ts), and reports the clicks.
const form = document.querySelector('form')
let offerId

/** Children are added as text or as elements, so the names in an invitation are never read as markup. */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties)
  made.append(...children.filter(Boolean))
  return made
}

function act(id, more) {
  const { link, name, login } = form.elements
  const action = { id, link: link?.value, name: name?.value, login: login?.checked, offerId, ...more }
  return window['__TAURI_INTERNALS__'].invoke('act', { action })
}

async function choose() {
  const directory = await window.kairosDesktop.chooseFolder()
  if (directory !== null) await act('chosen', { directory })
}

function directoryField({ label, value, note }) {
  const row = element(
    'span',
    { className: 'row' },
    element('input', { id: 'directory', value, readOnly: true }),
    element('button', { type: 'button', onclick: choose }, 'Choose…'),
  )
  const caption = element('label', { htmlFor: 'directory' }, label)
  return element('div', { className: 'field' }, caption, row, note && element('span', { className: 'watch' }, note))
}

function draw() {
  const screen = JSON.parse(decodeURIComponent(location.hash.slice(1)))
  const { title, paragraphs = [], problem, details, fields = [], directory, login, buttons = [], isBusy } = screen
  offerId = screen.offerId
  const box = element('input', { type: 'checkbox', name: 'login', checked: login })
  const button = ({ id, text }, at) =>
    element('button', { value: id, className: at === 0 && !isBusy ? 'main' : '' }, text)
  const parts = [
    element('img', { src: 'icon.svg', alt: '' }),
    element('h1', {}, title),
    ...paragraphs.map((text) => element('p', {}, text)),
    isBusy && element('progress', {}),
    problem && element('p', { className: 'problem', role: 'alert' }, problem),
    ...fields.map(({ name, label, value }) =>
      element('label', { className: 'field' }, label, element('input', { name, value, spellcheck: false })),
    ),
    directory && directoryField(directory),
    login !== undefined && element('label', { className: 'row' }, box, 'Start Kairos when I log in'),
    element('div', { className: 'row' }, ...buttons.map(button)),
    details && element('details', { className: 'quiet' }, element('summary', {}, 'Details'), details),
  ]
  form.replaceChildren(...parts.filter(Boolean))
  // No button has the focus, so a key that was meant for another window cannot accept an invitation.
  form.elements.link?.focus()
}

form.addEventListener('submit', (event) => {
  event.preventDefault()
  void act(event.submitter.value)
})
window.addEventListener('hashchange', draw)
draw()
