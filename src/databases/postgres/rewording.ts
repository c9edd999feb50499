// Postgres stores an expression as a tree, and does not always parse its own text of a tree into the same tree again.
// Each rule here rewrites one such text into an equivalent one, so no rule can hide a real change.

/** A token, or the contents of a pair of brackets. */
type Term = string | Group
interface Group {
  readonly opening: string
  readonly terms: Term[]
}

const quotedName = '"(?:[^"]|"")*"'
const name = String.raw`(?:${quotedName}|[\w$\u0080-\uFFFF]+)`
const typeName = String.raw`${name}(?:\.${name})?(?: varying| precision)?(?:\([\d,]+\))?(?: with(?:out)? time zone)?`
const token = new RegExp(
  [String.raw`(?<tag>\$\w*\$)[^]*?\k<tag>`, "'[^']*'", String.raw`::${typeName}(?:\[\])?`, name, String.raw`\S`].join(
    '|',
  ),
  'g',
)

/** The names that Postgres gives to a column that is cast to a type of the SQL standard. */
const columnNames: Readonly<Record<string, string>> = {
  bigint: 'int8',
  'bit varying': 'varbit',
  boolean: 'bool',
  character: 'bpchar',
  'character varying': 'varchar',
  'double precision': 'float8',
  integer: 'int4',
  real: 'float4',
  smallint: 'int2',
  'time with time zone': 'timetz',
  'time without time zone': 'time',
  'timestamp with time zone': 'timestamptz',
  'timestamp without time zone': 'timestamp',
}

const isGroup = (term: Term | undefined, opening: string): term is Group =>
  typeof term === 'object' && term.opening === opening
const isCast = (term: Term | undefined): term is string => typeof term === 'string' && term.startsWith('::')

/** `((a AND b) AND c)`, as from BETWEEN, becomes `(a AND b AND c)`. */
function flattenConditions(terms: Term[]): void {
  const [first, operator] = terms
  if ((operator === 'AND' || operator === 'OR') && isGroup(first, '(') && first.terms.includes(operator))
    terms.splice(0, 1, ...first.terms)
}

/** `(ARRAY[a, b])::text[]`, as from IN on a varchar, becomes `ARRAY[(a)::text, (b)::text]`. */
function castElements(terms: Term[]): void {
  const [operand, cast] = terms.slice(-2)
  if (!isCast(cast) || !cast.endsWith('[]') || !isGroup(operand, '(') || operand.terms.length !== 2) return
  const [keyword, array] = operand.terms
  if (keyword !== 'ARRAY' || !isGroup(array, '[')) return
  const elements: Term[][] = [[]]
  for (const term of array.terms) {
    if (term === ',') elements.push([])
    else elements.at(-1)?.push(term)
  }
  const casts = elements.flatMap((element) => [',', { opening: '(', terms: element }, cast.slice(0, -'[]'.length)])
  terms.splice(-2, 2, keyword, { opening: '[', terms: casts.slice(1) })
}

/** `'a'::text AS text`, as in a later branch of a UNION, becomes `'a'::text`, which has that name too. */
function dropImpliedAlias(terms: Term[]): void {
  const [cast, keyword, alias] = terms.slice(-3)
  if (!isCast(cast) || keyword !== 'AS' || typeof alias !== 'string') return
  const type = cast.replaceAll(/^::(.*\.)?|\([\d,]+\)|\[\]|"/g, '')
  if (alias.replaceAll('"', '') === (columnNames[type] ?? type)) terms.splice(-2)
}

/** Returns a text that is the same for a definition and for its copy on a server that has loaded a dump. */
export function withoutRewording(definition: string): string {
  const whole: Group = { opening: '', terms: [] }
  const parents: Group[] = []
  let current = whole
  for (const [text] of definition.matchAll(token)) {
    if (text === '(' || text === '[') {
      const group = { opening: text, terms: [] }
      current.terms.push(group)
      parents.push(current)
      current = group
    } else if (text === ')' || text === ']') {
      flattenConditions(current.terms)
      current = parents.pop() ?? whole
    } else {
      current.terms.push(text)
      castElements(current.terms)
      dropImpliedAlias(current.terms)
    }
  }
  return JSON.stringify(whole.terms)
}
