// Parses the subset of server-sent events that live.ts writes (https://html.spec.whatwg.org/multipage/server-sent-events.html).

export interface ServerEvent {
  readonly name: string
  readonly data: string
}

/** Parses events from text chunks. `received` is called for every chunk, including keep-alives. */
export async function* readEvents(pieces: AsyncIterable<string>, received: () => void): AsyncGenerator<ServerEvent> {
  let text = ''
  for await (const piece of pieces) {
    received()
    text += piece
    const blocks = text.split('\n\n')
    text = blocks.pop() ?? ''
    for (const block of blocks) {
      const event = parse(block)
      if (event !== null) yield event
    }
  }
}

/** Null for a comment. */
function parse(block: string): ServerEvent | null {
  let name = ''
  let data = ''
  for (const line of block.split('\n')) {
    if (line.startsWith('event: ')) name = line.slice('event: '.length)
    if (line.startsWith('data: ')) data += line.slice('data: '.length)
  }
  return name === '' ? null : { name, data }
}
