import { deAlerts } from './de-alerts.ts'
import { deChain } from './de-chain.ts'
import { deClock } from './de-clock.ts'
import { deCoherence } from './de-coherence.ts'
import { deContent } from './de-content.ts'
import { deFolders } from './de-folders.ts'
import { deJournal } from './de-journal.ts'
import { deLearn } from './de-learn.ts'
import { deMemory } from './de-memory.ts'
import { deMesh } from './de-mesh.ts'
import { deModels } from './de-models.ts'
import { deOwners } from './de-owners.ts'
import { dePalace } from './de-palace.ts'
import { dePhone } from './de-phone.ts'
import { dePractice } from './de-practice.ts'
import { dePrograms } from './de-programs.ts'
import { deReadings } from './de-readings.ts'
import { deSearch } from './de-search.ts'
import { deState } from './de-state.ts'
import { deSync } from './de-sync.ts'
import { deTokens } from './de-tokens.ts'
import { deUpdate } from './de-update.ts'

/** German. Its keys are the English texts of the page: whatever the page says must stand here. */
export const de = {
  ...deAlerts,
  ...deClock,
  ...deState,
  ...deSync,
  ...deSearch,
  ...deOwners,
  ...dePalace,
  ...dePhone,
  ...deModels,
  ...deLearn,
  ...deTokens,
  ...deUpdate,
  ...dePractice,
  ...dePrograms,
  ...deMesh,
  ...deCoherence,
  ...deReadings,
  ...deContent,
  ...deFolders,
  ...deChain,
  ...deJournal,
  ...deMemory,
  // The frame
  'Saved.': 'Gespeichert.',
  Cancel: 'Abbrechen',
  'Are you sure?': 'Wirklich?',
  'Done.': 'Erledigt.',
  'Under way…': 'Läuft …',
  Dismiss: 'Ausblenden',
  'Sign out': 'Abmelden',
  'Every browser, including this one, will need a new sign-in link from the node’s machine.':
    'Jeder Browser, auch dieser, braucht dann einen neuen Anmeldelink vom Rechner des Knotens.',
  'The node does not have {0}, and this browser deletes its copy.':
    'Der Knoten hat {0} nicht, und dieser Browser löscht seine Kopie.',
  'Too few nodes of the cell have answered since {0} or earlier. This is what this node holds, and it may be out of date.':
    'Spätestens seit {0} antworten zu wenige Knoten der Zelle. Dies ist der Stand dieses Knotens, der veraltet sein kann.',
  'Too few nodes of the cell answer, so nothing was changed or read.':
    'Zu wenige Knoten der Zelle antworten, daher wurde nichts geändert oder gelesen.',
  'Start the nodes that the room Mesh shows as not connected, and try again.':
    'Die Knoten starten, die der Raum Mesh als nicht verbunden zeigt, und es noch einmal versuchen.',
  'The page and its node are of different releases.': 'Die Seite und ihr Knoten stammen aus verschiedenen Versionen.',
  'The node does not answer, and this change cannot be queued.':
    'Der Knoten antwortet nicht, und dies wird nicht für später aufgehoben.',
  'Try again when the node is back': 'Noch einmal versuchen, wenn er wieder da ist',
  'The node does not answer.': 'Der Knoten antwortet nicht.',
  'Check that it is running: kairos doctor': 'Nachsehen, ob er läuft: kairos doctor',
  'The node answered with status {0} and gave no reason.': 'Die Antwort war {0}, ohne Begründung.',
  'The node does not answer. This is its state as of {0}.': 'Der Knoten antwortet nicht. So war es um {0}.',
  'Waiting to be sent:': 'Wird gesendet, sobald er antwortet:',
  'was refused.': 'wurde nicht angenommen.',
  'Try again': 'Noch einmal',
  'Forget it': 'Verwerfen',
  'A newer version of this page is available.': 'Der Knoten hat eine neuere Seite.',
  'Open it': 'Öffnen',
  'There are none yet. Begin with `{0}`.': 'Es gibt noch keine. Der erste Schritt ist `{0}`.',
  State: 'Zustand',
  Close: 'Schließen',
  '{0} and {1}': '{0} und {1}',
  '1 in {0}': '1 zu {0}',
  'under 1 in 10{0}': 'unter 1 zu 10{0}',
  '{0} min': '{0} min',
  '{0} days': '{0} Tage',
  'This part of the page could not be loaded.': 'Dieser Teil der Seite konnte nicht geladen werden.',
  'Reload the page': 'Die Seite neu laden',
  'This page is read-only.': 'Nur zum Ansehen geöffnet.',
  'Skip to the content': 'Zum Inhalt',
  Rooms: 'Räume',
  'Sign out all browsers': 'Alle Browser abmelden',
  'The node does not answer': 'Der Knoten antwortet nicht',
  'Sign in': 'Anmelden',
  'This page reconnects when the node is back. To start the node, run this on its machine:':
    'Diese Seite macht von selbst weiter, wenn der Knoten wieder da ist. Auf seinem Rechner startet man ihn so:',
  'This sign-in link has already been used or has expired.':
    'Diese Adresse hat schon einen Browser angemeldet, oder sie ist zu alt.',
  'To sign in, run this on the node’s machine:':
    'Dieser Befehl, auf dem Rechner des Knotens, öffnet die Seite angemeldet:',
  'The node does not answer, and the browser cannot queue this change.':
    'Der Knoten antwortet nicht, und der Browser kann dies nicht für ihn aufheben.',
  'Asking the node…': 'Der Knoten wird gefragt …',
  Mesh: 'Mesh',
  Coherence: 'Kohärenz',
  Content: 'Inhalte',
  Chain: 'Kette',
  Journal: 'Journal',
  Practice: 'Übung',
  Node: 'Knoten',
  'not reachable': 'nicht erreichbar',
  Members: 'Mitglieder',
  Reason: 'Grund',
  node: 'Knoten',
  nodes: 'Knoten',
  operator: 'Betreiber',
  operators: 'Betreibern',

  // This browser as a light node
  'This browser': 'Dieser Browser',
  'This browser can join as a node if the page is served over TLS or from this machine.':
    'Auch er kann ein Knoten sein, wo die Seite über TLS oder von diesem Rechner kommt.',
  'This browser can join as a light node. It then receives reports directly, and stays in the mesh when this node stops.':
    'Er kann selbst ein Knoten sein: dann hört er die anderen selbst, und bleibt im Mesh, wenn dieser Knoten weg ist.',
  'Joining…': 'Tritt bei …',
  'Join with this browser': 'Mit diesem Browser beitreten',
  signal: 'Signal',
  signals: 'Signale',
  'is a light node. It is connected to {0}.': 'ist ein leichter Knoten. Er ist mit {0} verbunden.',
  'It receives no signal.': 'Er hört kein Signal.',
  'It receives reports from {0}.': 'Er hört {0}.',
  'It is looking for other nodes.': 'Er sucht die anderen.',
  'Connected: {0}.': 'Verbunden: {0}.',
  'It has verified epoch {0} of {1}, {2}.': 'Er hat Epoche {0} von {1} geprüft, {2}.',
  'starting from the genesis': 'von der Genesis an',
  'starting from a checkpoint of its own cell': 'von einer Epoche an, die ihm seine eigene Zelle genannt hat',
  'CID of a file': 'CID einer Datei',
  'Fetching…': 'Wird geholt …',
  Fetch: 'Holen',
  'Download through this browser': 'Mit diesem Browser holen',
  'Leave the mesh': 'Das Mesh verlassen',
  'This node does not listen for browsers.': 'Dieser Knoten ist für Browser nicht zu erreichen.',
  'Add /ip4/127.0.0.1/tcp/0/ws to network.listen and restart the node':
    'In network.listen /ip4/127.0.0.1/tcp/0/ws ergänzen, und ihn neu starten',
  'The light node could not be loaded.': 'Der leichte Knoten konnte nicht geladen werden.',

  // Node
  'Role {0}, cell {1}, version {2}, up for {3}, {4} of RAM':
    'Rolle {0}, Zelle {1}, Version {2}, läuft seit {3}, {4} Speicher',
  Addresses: 'Adressen',
  Health: 'Zustand',
  'The node does not answer any more, so it may or may not have made this change.':
    'Der Knoten antwortet nicht mehr. Es ist offen, ob er diese Änderung ausgeführt hat.',
  'This cell starts when the operators have admitted it.':
    'Diese Zelle startet, sobald die Betreiber sie aufgenommen haben.',
  'is a light node, which has not started yet.': 'ist ein leichter Knoten, der noch nicht gestartet ist.',
  'The chain has halted, so no vote is counted until it goes on.':
    'Die Kette steht still. Stimmen zählen erst, wenn sie weiterläuft.',
  'See the motion': 'Zum Antrag',
  'If this machine died now': 'Wenn dieser Rechner jetzt ausfiele',
  check: 'Prüfung',
  checks: 'Prüfungen',
  '{0} found nothing wrong': '{0} ohne Befund',
  'These keys differ from their defaults. ': 'Diese sind anders als voreingestellt. ',
  '`kairos config set KEY VALUE` changes a key; the change applies at the next start.':
    '`kairos config set KEY VALUE` ändert eine, für den nächsten Start.',
  Configuration: 'Einstellungen',
  'Search all keys': 'Alle Schlüssel durchsuchen',
  'Search all {0} keys': 'Alle {0} Schlüssel durchsuchen',
  Log: 'Protokoll',
  'The log is not available on a read-only page.': 'Diese Seite wurde nur zum Ansehen geöffnet, ohne Protokoll.',
  'There are no recent log lines at this level.': 'Nichts dieser Stufe wurde zuletzt geschrieben.',
  'Show from': 'Zeigen ab',
  'Write from': 'Schreiben ab',
  'Takes {0}.': 'Möglich: {0}.',

  // Practice
  'Breathe in': 'Einatmen',
  Hold: 'Halten',
  'Breathe out': 'Ausatmen',
  Rest: 'Pause',
  'Coherence over {0}, now {1}': 'Kohärenz über {0}, jetzt {1}',
  'This session cannot be read.': 'Dies ist keine lesbare Sitzung.',
  'Open it under Content': 'Siehe im Raum Inhalte',
  'How full your lungs are': 'Wie voll die Lungen sind',
  'Sessions on this node': 'Sitzungen auf diesem Knoten',
  'coherence {0}': 'Kohärenz {0}',
  Curve: 'Kurve',
  'Remove permanently': 'Endgültig entfernen',
  'Pulse of the last minute, from {0} to {1}': 'Puls der letzten Minute, von {0} bis {1}',
  'The file is larger than {0} MB, which is too large for a heartbeat recording.':
    'Die Datei hat über {0} MB: das ist keine Aufzeichnung von Herzschlägen.',
  'The file is not a text file.': 'Die Datei ist kein Text.',
  'The file holds no numbers.': 'Die Datei enthält keine Zahlen.',
  'No column holds intervals between heart beats: most are between {0} and {1} ms.':
    'Keine Spalte enthält Abstände zwischen Herzschlägen: die meisten liegen zwischen {0} und {1} ms.',
  'Several columns could be the intervals between heart beats.':
    'Mehrere Spalten könnten die Abstände zwischen Herzschlägen sein.',
  'Name the right column RR, or remove the others': 'Die richtige RR nennen, oder die anderen weglassen',
  'Export the RR intervals as CSV, one per line, in milliseconds':
    'Die RR-Abstände als CSV ausgeben, einen je Zeile, in Millisekunden',
  'Line {0}: “{1}” is no number.': 'Zeile {0}: „{1}“ ist keine Zahl.',
  'Correct the line or remove it': 'Die Zeile richtigstellen oder entfernen',
  'Search glyphs': 'Glyphen suchen',
  'No glyph matches these words.': 'Keine Glyphe enthält diese Wörter.',
  'Nothing, only breathe': 'Nichts, nur atmen',
  'Taps, one with each breath in': 'Tippen, einmal bei jedem Einatmen',
  'A heart-rate strap, by Bluetooth': 'Ein Brustgurt für den Puls, über Bluetooth',
  End: 'Beenden',
  Begin: 'Beginnen',
  'Listen to': 'Zuhören bei',
  'In company': 'In Gesellschaft',
  'See who else in the mesh is practising, and share my coherence with them':
    'Andere im Mesh sehen, die gerade üben, und sie meine Kohärenz sehen lassen',
  'They call me': 'Sie nennen mich',
  'Others who practise now': 'Andere, die gerade üben',
  'Nobody else is sharing a session now.': 'Gerade übt sonst niemand sichtbar.',
  'Look at a recording of heart beats': 'Eine Aufzeichnung von Herzschlägen ansehen',
  'I breathe in': 'Ich atme ein',
  'Waiting for the first beats of {0}.': 'Warten auf die ersten Schläge von {0}.',
  Pulse: 'Puls',
  'The value is meaningful after {0} breaths: {1} more, about {2}.':
    'Sie sagt erst nach {0} Atemzügen etwas: noch {1}, etwa {2}.',
  'Chance that noise alone reaches this value: {0}.': 'Wahrscheinlichkeit, dass Rauschen allein so aussieht: {0}.',
  'The horizontal line is this glyph’s target.': 'Die Linie zeigt, worauf diese Glyphe zielt.',
  'Coherence with the pacer': 'Kohärenz mit dem Taktgeber',
  'Too few breaths were detected to compute coherence: {0} of {1}.':
    'Für eine Kohärenz waren es zu wenige Atemzüge: {0} von {1}.',
  'Mean coherence {0}.': 'Kohärenz im Mittel {0}.',
  'Keep it': 'Behalten',
  'Saved sessions are stored on this node only. The other nodes of its cell can read them.':
    'Behaltene Sitzungen liegen nur auf diesem Knoten; die anderen Knoten seiner Zelle können sie lesen.',
  'The session that is over': 'Die Sitzung, die vorbei ist',
  'The connection to the strap was lost.': 'Der Gurt ist nicht mehr zu hören.',
  'The session continues while the page reconnects; check that the strap is worn and in range':
    'Er wird gesucht, und die Sitzung geht weiter; nachsehen, ob er angelegt und in der Nähe ist',
  'The strap has no skin contact.': 'Der Gurt spürt keine Haut.',
  'Wet its electrodes, and wear it tighter': 'Die Elektroden anfeuchten und ihn enger tragen',
  'This strap reports the pulse, but not the intervals between beats, which are needed here.':
    'Dieser Gurt meldet den Puls, aber nicht die Zeit zwischen den Schlägen, auf die es hier ankommt.',
  'Use another strap, or taps': 'Einen anderen nehmen, oder tippen',
  Silence: 'Stille',
  'Sound, {0} Hz': 'Ton, {0} Hz',
  Volume: 'Lautstärke',
  'Heart-rate strap': 'Brustgurt',
  taps: 'Tippen',
  recording: 'Aufzeichnung',
  'This browser does not support Bluetooth.': 'Dieser Browser kann kein Bluetooth.',
  'On Linux, switch it on at chrome://flags/#enable-web-bluetooth; or choose another source':
    'Unter Linux schaltet man es bei chrome://flags/#enable-web-bluetooth ein; oder eine andere Quelle wählen',
  'Use Chrome or Edge, or choose another source': 'Chrome und Edge können es; oder eine andere Quelle wählen',
  'Browsers allow Bluetooth only to pages that come over TLS or from this machine.':
    'Browser erlauben Bluetooth nur Seiten, die über TLS oder von diesem Rechner kommen.',
  'Open the page by https, or through `ssh -L`': 'Die Seite über https öffnen, oder durch `ssh -L`',
  'Wear the strap, with its electrodes wet, and see that no other program is connected to it':
    'Den Gurt mit feuchten Elektroden tragen; kein anderes Programm darf mit ihm verbunden sein',
  'No strap was chosen.': 'Es wurde kein Gurt gewählt.',
  'The browser was not allowed to use Bluetooth.': 'Der Browser darf Bluetooth nicht benutzen.',
  'Allow it in its settings': 'In seinen Einstellungen erlauben',
  'The strap could not be read: {0}': 'Der Gurt war nicht zu hören: {0}',
} as const
