// POST /TEXT adds a note, and GET /TEXT finds it. PUT / adds each line of its body, in one transaction.
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout } from 'node:timers/promises'
import { add, addAll, has } from './notes.mjs'

/** A line such as "+65" stands for 65 s of other work within the transaction. */
async function* notesIn(lines) {
  for (const line of lines.split('\n')) {
    if (line.startsWith('+')) await setTimeout(Number(line) * 1000)
    else yield line
  }
}

async function respond(request, response) {
  const { method, url } = request
  const body = url.slice(1)
  try {
    if (method === 'POST') await add(body)
    else if (method === 'PUT') await addAll(notesIn(await text(request)))
    else if (!(await has(body))) response.statusCode = 404
    response.end(body)
  } catch (error) {
    console.error(String(error))
    response.writeHead(500).end()
  }
}

createServer((request, response) => void respond(request, response)).listen(8080)
