// Reads the value of a command-line option, such as `--set`, as YAML.
import { Document, LineCounter, type Node, Scalar, visit } from 'yaml'
import { RunbookInvalid } from './problems.ts'
import { readYaml } from './read-yaml.ts'

/** Returns undefined for invalid YAML. The nodes have no location, because they are in no file. */
export function parseNode(text: string): Node | undefined {
  try {
    const document = readYaml('', text, new LineCounter())
    visit(document, { Node: (_key, node) => void delete node.range })
    return document.contents ?? new Scalar(null)
  } catch (error) {
    if (error instanceof RunbookInvalid) return undefined
    throw error
  }
}

/** Keeps invalid YAML (`>= 99%`) and blank input (an unset shell variable) as text. */
export function parseNodeOrText(text: string): Node {
  return (text.trim() === '' ? undefined : parseNode(text)) ?? new Scalar(text)
}

export function valueOfNode(node: Node): unknown {
  return node.toJS(new Document())
}
