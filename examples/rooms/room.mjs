/** One Yjs document in memory, and the protocol of y-websocket for its clients. */
import * as decoding from 'lib0/decoding'
import * as encoding from 'lib0/encoding'
import { Awareness, applyAwarenessUpdate, encodeAwarenessUpdate, removeAwarenessStates } from 'y-protocols/awareness'
import { readSyncMessage, writeSyncStep1, writeUpdate } from 'y-protocols/sync'
import * as Y from 'yjs'
import * as store from './store.mjs'

/** A crash loses the edits of this long, unless a client still has them. */
const saveMs = Number(process.env.SAVE_MS ?? 2000)
const types = { sync: 0, awareness: 1 }

function messageOf(type, write) {
  return encoding.encode((encoder) => {
    encoding.writeVarUint(encoder, type)
    write(encoder)
  })
}

export class Room {
  #id
  #run
  #doc = new Y.Doc()
  #awareness
  /** Each WebSocket, with the ids of its users. */
  #clients = new Map()
  #isChanged = false
  #saving

  constructor(id, run) {
    this.#id = id
    this.#run = run
    const state = store.read(id, run)
    if (state) Y.applyUpdate(this.#doc, new Uint8Array(state))
    this.#doc.on('update', (update) => {
      this.#isChanged = true
      this.#broadcast(messageOf(types.sync, (encoder) => writeUpdate(encoder, update)))
    })
    this.#awareness = new Awareness(this.#doc)
    this.#awareness.setLocalState(null)
    this.#awareness.on('update', ({ added, updated, removed }, client) => {
      for (const user of [...added, ...updated]) this.#clients.get(client)?.add(user)
      this.#broadcast(this.#presenceOf([...added, ...updated, ...removed]))
    })
    this.#saving = setInterval(() => this.#trySave(), saveMs)
  }

  get text() {
    return this.#doc.getText().toString()
  }

  append(text) {
    this.#doc.getText().insert(this.#doc.getText().length, text)
  }

  join(client) {
    const users = new Set()
    this.#clients.set(client, users)
    client.on('error', () => client.terminate())
    client.on('close', () => {
      this.#clients.delete(client)
      removeAwarenessStates(this.#awareness, [...users], null)
    })
    client.on('message', (message) => {
      try {
        this.#receive(client, decoding.createDecoder(message))
      } catch {
        client.close(1007, 'malformed message')
      }
    })
    // The client answers with the edits that this process lacks.
    client.send(messageOf(types.sync, (encoder) => writeSyncStep1(encoder, this.#doc)))
    client.send(this.#presenceOf([...this.#awareness.getStates().keys()]))
  }

  /** Can be called again if the save fails. */
  unload() {
    clearInterval(this.#saving)
    this.#awareness.destroy()
    this.#save()
  }

  #receive(client, decoder) {
    const type = decoding.readVarUint(decoder)
    if (type === types.awareness) applyAwarenessUpdate(this.#awareness, decoding.readVarUint8Array(decoder), client)
    if (type !== types.sync) return
    const reply = messageOf(types.sync, (encoder) => readSyncMessage(decoder, encoder, this.#doc, client))
    if (reply.length > 1) client.send(reply)
  }

  #presenceOf(users) {
    const update = encodeAwarenessUpdate(this.#awareness, users)
    return messageOf(types.awareness, (encoder) => encoding.writeVarUint8Array(encoder, update))
  }

  #broadcast(message) {
    for (const client of this.#clients.keys()) client.send(message)
  }

  #save() {
    if (this.#isChanged) store.write(this.#id, Buffer.from(Y.encodeStateAsUpdate(this.#doc)), this.#run)
    this.#isChanged = false
  }

  #trySave() {
    try {
      this.#save()
    } catch (error) {
      console.error(`Cannot save ${this.#id}: ${error.message}`)
    }
  }
}
