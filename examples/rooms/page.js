/** Binds the text area to the document that the address names after its `#`. */
import { simpleDiffString } from 'lib0/diff'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

const area = document.querySelector('textarea')
const doc = new Y.Doc()
const text = doc.getText()
// Without `disableBc`, the tabs of one browser would exchange their edits directly.
const provider = new WebsocketProvider(`ws://${location.host}/rooms`, location.hash.slice(1) || 'notes', doc, {
  disableBc: true,
})
provider.on('status', ({ status }) => {
  document.querySelector('[role=status]').textContent = status
})

area.addEventListener('input', () => {
  const { index, remove, insert } = simpleDiffString(text.toString(), area.value)
  doc.transact(() => {
    text.delete(index, remove)
    text.insert(index, insert)
  })
})

// Keep the selection on its characters while other users type.
let selection = []
doc.on('beforeTransaction', () => {
  selection = [area.selectionStart, area.selectionEnd].map((at) => Y.createRelativePositionFromTypeIndex(text, at, -1))
})
text.observe((_, { local }) => {
  if (local) return
  area.value = text.toString()
  area.setSelectionRange(...selection.map((at) => Y.createAbsolutePositionFromRelativePosition(at, doc)?.index ?? 0))
})
