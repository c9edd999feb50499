// Replaces the aliases and merge keys of a YAML syntax tree by copies, so that other code can read and edit any value by
// its path. The copies keep their line numbers.
import { isAlias, isCollection, isMap, isNode, isPair, isScalar, isSeq, type Node, type Pair, type YAMLMap } from 'yaml'
import { keepDigits, textOf } from './scalars.ts'

export type RefuseNode = (node: unknown, message: string) => never

export const isMergeKey = (key: unknown): boolean => isScalar(key) && key.type === 'PLAIN' && key.source === '<<'

/** A mapping's own keys take precedence, and then those of the earlier sources. */
function merge(map: YAMLMap, refuse: RefuseNode): void {
  const taken = new Set(map.items.flatMap(({ key }) => (isMergeKey(key) ? [] : String(key))))
  const newPairsOf = (source: unknown, mergeKey: unknown): readonly Pair[] => {
    if (!isMap(source)) refuse(mergeKey, 'the merge key << needs a mapping or a list of mappings, as in <<: *defaults')
    const added = source.items.filter(({ key }) => !taken.has(String(key)))
    for (const { key } of added) taken.add(String(key))
    return added
  }
  map.items = map.items.flatMap((pair) => {
    if (!isMergeKey(pair.key)) return pair
    const sources = isSeq(pair.value) ? pair.value.items : [pair.value]
    return sources.flatMap((source) => newPairsOf(source, pair.key))
  })
}

/**
 * Expands a node in place, and gives its scalars their default readings. The caller must have checked that each alias
 * has an anchor, and that the result is not too large.
 */
export function expandTree<Tree>(tree: Tree, refuse: RefuseNode): Tree {
  const anchors = new Map<string, Node>()
  const expand = (node: unknown): unknown => {
    if (isAlias(node)) return Object.assign(anchors.get(node.source)!.clone(), { range: node.range })
    if (isNode(node) && node.anchor !== undefined) anchors.set(node.anchor, node)
    if (isScalar(node)) keepDigits(node)
    if (isCollection(node)) node.items = node.items.map(expand)
    if (isMap(node)) merge(node, refuse)
    if (isPair(node)) {
      node.key = expand(node.key)
      node.value = expand(node.value)
      if (isScalar(node.key) && ['number', 'boolean'].includes(typeof node.key.value)) node.key.value = textOf(node.key)
    }
    return node
  }
  return expand(tree) as Tree
}
