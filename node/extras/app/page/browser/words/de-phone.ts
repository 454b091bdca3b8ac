/** German texts of the phone's page. */
export const dePhone = {
  'Set up HTTPS': 'HTTPS einrichten',
  'Phones can now be invited.': 'Jetzt lassen sich Telefone einladen.',
  'A name that leads to your home, or nothing to use its address':
    'Ein Name, der nach Hause führt, oder nichts, um die Adresse zu verwenden',
  'Ask the router to forward port 443': 'Den Router bitten, Port 443 weiterzuleiten',
  'The certificate authority, if it is not Let’s Encrypt or the configured one':
    'Die Zertifizierungsstelle, falls es nicht Let’s Encrypt oder die eingestellte ist',
  'The authority’s terms:': 'Die Bedingungen der Zertifizierungsstelle:',
  Check: 'Prüfen',
  'Agree and set up': 'Zustimmen und einrichten',
  'Phones and links to files need it on one node of the cell.':
    'Telefone und Links zu Dateien brauchen es auf einem Knoten der Zelle.',
  'Previous picture': 'Voriges Bild',
  'Next picture': 'Nächstes Bild',
  'This directory can be opened when the phone has a connection.':
    'Dieses Verzeichnis lässt sich öffnen, sobald das Telefon eine Verbindung hat.',
  'No files are here yet.': 'Hier sind noch keine Dateien.',
  file: 'Datei',
  files: 'Dateien',
  'Install on the home screen': 'Auf dem Startbildschirm installieren',
  'Add this page to the home screen from the browser’s menu, or the browser may erase its key. On an iPhone, do so before joining: copy this address, and paste it into the installed page.':
    'Diese Seite über das Menü des Browsers zum Startbildschirm hinzufügen, sonst kann der Browser ihren Schlüssel löschen. Auf einem iPhone vor dem Beitritt: diese Adresse kopieren und in die installierte Seite einfügen.',
  'Your folder on this phone': 'Der Ordner auf diesem Telefon',
  'This phone has joined already. To give it another folder, run `kairos folder share FOLDER {0}`. Joining with this code replaces its key, so it loses the folders that it has now.':
    'Dieses Telefon ist schon beigetreten. Einen weiteren Ordner gibt ihm `kairos folder share ORDNER {0}`. Ein Beitritt mit diesem Code ersetzt seinen Schlüssel, sodass es seine jetzigen Ordner verliert.',
  'Browse it, upload to it, and keep files for when you are offline. Files are encrypted on this phone, and its key stays here.':
    'Dateien ansehen, hochladen und für unterwegs behalten. Sie werden auf diesem Telefon verschlüsselt, und sein Schlüssel bleibt hier.',
  'Scan the code that `kairos invite --folder NAME --phone` shows, or paste its address here.':
    'Den Code scannen, den `kairos invite --folder NAME --phone` zeigt, oder seine Adresse hier einfügen.',
  Join: 'Beitreten',
  'Keep my folders': 'Meine Ordner behalten',
  'Whoever controls {0} can replace this page and take the key. Join only if it is your own node.':
    'Wer {0} kontrolliert, kann diese Seite ersetzen und den Schlüssel an sich nehmen. Nur beitreten, wenn es der eigene Knoten ist.',
  'Stop fetching': 'Anhalten',
  Preview: 'Vorschau',
  'Keep offline': 'Offline behalten',
  'Delete offline copy': 'Offline-Kopie löschen',
  'Offline files': 'Offline-Dateien',
  'Your folders': 'Meine Ordner',
  'This phone': 'Dieses Telefon',
  Offline: 'Offline',
  'Queueing…': 'Wird eingereiht …',
  'Upload here': 'Hierher hochladen',
  Upload: 'Hochladen',
  'This browser cannot store files.': 'Dieser Browser kann keine Dateien speichern.',
  'Update it, or open the address in a window that is not private.':
    'Den Browser aktualisieren oder die Adresse in einem Fenster öffnen, das nicht privat ist.',
  'Kairos is open in another window.': 'Kairos ist in einem anderen Fenster geöffnet.',
  'One level up': 'Eine Ebene höher',
  Connected: 'Verbunden',
  'Connecting…': 'Verbindet …',
  'Not connected': 'Nicht verbunden',
  'This folder is no longer shared with this phone.': 'Dieser Ordner ist nicht mehr mit diesem Telefon geteilt.',
  'Ask its owner to share it again.': 'Wer ihn besitzt, kann ihn wieder teilen.',
  'The folder appears when the device that made the code has shared it. That device must be on.':
    'Der Ordner erscheint, sobald das Gerät, von dem der Code stammt, ihn geteilt hat. Dieses Gerät muss eingeschaltet sein.',
  'Read only': 'Nur lesen',
  'Open a file and choose “Keep offline”. It is then here without a connection too.':
    'Eine Datei öffnen und „Offline behalten“ wählen. Sie ist dann auch ohne Verbindung hier.',
  'Ask for a new code, which `kairos invite --folder NAME --phone` shows.':
    'Um einen neuen Code bitten; `kairos invite --folder NAME --phone` zeigt ihn.',
  'Check this phone’s connection. If it works, ask whether the node runs, and whether port {0} of {1} is open.':
    'Die Verbindung dieses Telefons prüfen. Wenn sie funktioniert, nachfragen, ob der Knoten läuft und ob Port {0} von {1} offen ist.',
  'This code has expired.': 'Dieser Code ist abgelaufen.',
  'This code has been used already, and it works for only one phone.':
    'Dieser Code wurde schon benutzt, und er gilt nur für ein Telefon.',
  'This address is incomplete, or it is not meant for a phone.':
    'Diese Adresse ist unvollständig oder nicht für ein Telefon gedacht.',
  'Scan the code again.': 'Den Code noch einmal scannen.',
  'This code is no longer valid.': 'Dieser Code gilt nicht mehr.',
  'This phone is no longer a member.': 'Dieses Telefon ist kein Mitglied mehr.',
  'The device that made this code is not connected.': 'Das Gerät, von dem dieser Code stammt, ist nicht verbunden.',
  'Turn it on, and try again. The code is not used up.':
    'Es einschalten und noch einmal versuchen. Der Code ist nicht verbraucht.',
  'This phone cannot reach your node.': 'Dieses Telefon erreicht den Knoten nicht.',
  'This phone has no room for the file.': 'Dieses Telefon hat keinen Platz für die Datei.',
  'Delete offline copies or other data, and try again. An upload needs twice the size of its file.':
    'Offline-Kopien oder andere Daten löschen und noch einmal versuchen. Zum Hochladen ist die doppelte Größe der Datei nötig.',
  'Not queued: {0} of {1}, beginning with {2}.': 'Nicht eingereiht: {0} von {1}, beginnend mit {2}.',
  'Your node has no room for the file.': 'Der Knoten hat keinen Platz für die Datei.',
  'Make room there, or raise `content.quota_bytes`, and try again.':
    'Dort Platz schaffen oder `content.quota_bytes` erhöhen und noch einmal versuchen.',
  'The folder no longer allows this phone to do that.': 'Der Ordner erlaubt das diesem Telefon nicht mehr.',
  'The folder ignores this file, so none of your devices would get it.':
    'Der Ordner ignoriert diese Datei, deshalb würde keines der Geräte sie bekommen.',
  'Change `.kairosignore` at home and try again, or upload the file under another name.':
    'Zu Hause `.kairosignore` ändern und noch einmal versuchen, oder die Datei unter einem anderen Namen hochladen.',
  'The transfer was stopped.': 'Die Übertragung wurde angehalten.',
  'Its name is `{0}`. If it is lost, run `kairos folder unshare FOLDER {0}` and `kairos member rm {0} --lost` at home.':
    'Es heißt `{0}`. Wenn es verloren geht, zu Hause `kairos folder unshare ORDNER {0}` und `kairos member rm {0} --lost` ausführen.',
  'This erases the key and the offline copies. The folder itself stays as it is.':
    'Das löscht den Schlüssel und die Offline-Kopien. Der Ordner selbst bleibt, wie er ist.',
  'Files that are not uploaded yet: {0}.': 'Noch nicht hochgeladene Dateien: {0}.',
  'Erase now': 'Jetzt löschen',
  'Disconnect this phone': 'Dieses Telefon trennen',
  'Saved at home as {0}': 'Zu Hause als {0} gespeichert',
  'Saved at home': 'Zu Hause gespeichert',
  'Not uploaded': 'Nicht hochgeladen',
  'Choose a place for it': 'Einen Ort dafür wählen',
  'Encrypting…': 'Wird verschlüsselt …',
  'Waiting for a connection': 'Wartet auf eine Verbindung',
  'Sending…': 'Wird gesendet …',
  'Waiting for its turn': 'Wartet, bis sie an der Reihe ist',
  'Give up': 'Verwerfen',
  Uploads: 'Uploads',
  '{0} of {1} uploaded': '{0} von {1} hochgeladen',
  'Give up the shared files': 'Geteilte Dateien verwerfen',
  'Hide finished': 'Fertige ausblenden',
  'Uploads run only while this page is open, and continue when you return.':
    'Uploads laufen nur, solange diese Seite offen ist, und gehen bei der Rückkehr weiter.',
  'The offline copy of {0} is outdated, because this phone is full.':
    'Die Offline-Kopie von {0} ist veraltet, weil dieses Telefon voll ist.',
  'Make room, and open this page again.': 'Platz schaffen und diese Seite noch einmal öffnen.',
  'It is a phone': 'Es ist ein Telefon',
  'Scan this code with the phone’s camera.': 'Diesen Code mit der Kamera des Telefons scannen.',
  'Whoever controls {0}, its DNS or a certificate for it can replace the page’s script, and so take the phone’s key and open its folders.':
    'Wer {0}, dessen DNS oder ein Zertifikat dafür kontrolliert, kann das Skript der Seite ersetzen und so den Schlüssel des Telefons an sich nehmen und seine Ordner öffnen.',
  'Give up the upload? The copy in the queue is deleted.':
    'Den Upload verwerfen? Die Kopie in der Warteschlange wird gelöscht.',
}
