/** The voice, the group and the reminders of the Practice room. */
export const dePractice = {
  'There are no glyphs here yet.': 'Hier gibt es noch keine Glyphen.',
  'A glyph is a short breathing exercise. Twelve come with Kairos.':
    'Eine Glyphe ist eine kurze Atemübung. Zwölf werden mit Kairos geliefert.',
  'Add the included glyphs': 'Mitgelieferte Glyphen hinzufügen',
  'Suggested:': 'Vorschlag:',
  Gatherings: 'Zusammenkünfte',
  'begins in {0}': 'beginnt in {0}',
  'ends in {0}': 'endet in {0}',
  'Take part': 'Teilnehmen',
  'Taking part': 'Ich nehme teil',
  Voice: 'Stimme',
  Follow: 'Folgen',
  'The glyph’s own rhythm': 'Dem eigenen Rhythmus der Glyphe',
  'The beats of the signal {0}': 'Den Schlägen des Signals {0}',
  'The pacer follows the signal {0}.': 'Der Taktgeber folgt dem Signal {0}.',
  'The signal {0} is silent, so the pacer keeps its pace.':
    'Das Signal {0} schweigt, daher behält der Taktgeber sein Tempo.',
  'Loading the voice…': 'Die Stimme wird geladen …',
  'Read aloud': 'Vorlesen',
  'Stop reading': 'Vorlesen beenden',
  'Neither this browser nor the node has a voice.': 'Weder dieser Browser noch der Knoten hat eine Stimme.',
  'Add one with `{0}`': 'Eine Stimme lässt sich mit `{0}` hinzufügen',
  '{0} of {1} in step': '{0} von {1} im Gleichtakt',
  'This counts the people who follow the same rhythm with taps or a strap.':
    'Gezählt wird, wer demselben Rhythmus mit Tippen oder Brustgurt folgt.',
  'The time between beats swings with the pacer by ±{0} ms.':
    'Der Abstand der Herzschläge schwingt mit dem Taktgeber um ±{0} ms.',
  'So small a swing says little, even with a high coherence.':
    'Ein so kleiner Ausschlag sagt auch bei hoher Kohärenz wenig aus.',
  Reminders: 'Erinnerungen',
  'It is time for {0}.': 'Es ist Zeit für {0}.',
  '{0}, every day at': '{0}, jeden Tag um',
  'Remind me': 'Erinnern',
  'next on {0}': 'nächstes Mal am {0}',
  'Calendar file': 'Kalenderdatei',
  'Remove reminder': 'Erinnerung entfernen',
  'The session {0} has no other copy, and will be lost.':
    'Von der Sitzung {0} gibt es keine weitere Kopie, sie geht verloren.',
  'Write a glyph': 'Glyphe schreiben',
  'Change this glyph': 'Diese Glyphe ändern',
  Symbol: 'Symbol',
  'Seconds in, held, out and at rest': 'Sekunden ein, gehalten, aus und in Ruhe',
  Harmony: 'Harmonie',
  calm: 'Ruhe',
  'Tone in Hz': 'Ton in Hz',
  'Guidance, in Markdown': 'Anleitung, in Markdown',
  'This node signs the glyph, and every member of the mesh can read it.':
    'Dieser Knoten signiert die Glyphe, und jedes Mitglied des Mesh kann sie lesen.',
  'A breath has two to four numbers, such as 5-5 or 4-7-8.':
    'Ein Atemzug hat zwei bis vier Zahlen, etwa 5-5 oder 4-7-8.',
  'The glyph {0} and its files are removed from all nodes of this cell.':
    'Die Glyphe {0} und ihre Dateien werden von allen Knoten dieser Zelle entfernt.',
  'Remove this glyph…': 'Diese Glyphe entfernen…',
  'Glyphs added: {0}.': 'Hinzugefügte Glyphen: {0}.',
  'Somebody has changed or removed this glyph meanwhile.': 'Jemand hat diese Glyphe inzwischen geändert oder entfernt.',
  'Save again to add yours as a new glyph': 'Erneutes Speichern legt eine neue Glyphe an',
  'Save again to replace their version': 'Erneutes Speichern ersetzt die andere Fassung',
  'The node has the session, and lists it when enough nodes of its cell are back.':
    'Der Knoten hat die Sitzung und zeigt sie, sobald genug Knoten seiner Zelle zurück sind.',
}
