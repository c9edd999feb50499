// POST /TEXT adds a note, and GET /TEXT finds it.
import { createServer } from 'node:http'
import { add, has } from './notes.mjs'

async function respond({ method, url }, response) {
  const body = url.slice(1)
  try {
    if (method === 'POST') await add(body)
    else if (!(await has(body))) response.statusCode = 404
    response.end(body)
  } catch (error) {
    console.error(String(error))
    response.writeHead(500).end()
  }
}

createServer((request, response) => void respond(request, response)).listen(8080)
