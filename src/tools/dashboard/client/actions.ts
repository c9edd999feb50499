// Dialogs for injecting a fault, moving the primary and starting a drill.
import type { Catalogue } from '../model/catalogue.ts'
import type { DashboardState } from '../model/state.ts'
import { sendAction, fetchCatalogue } from './api.ts'
import { openForm, type Field } from './forms.tsx'

export async function openInjectDialog(onDone: (message: string) => void): Promise<void> {
  const { faults } = await fetchCatalogue()
  const formOf = (values: Readonly<Record<string, string>>): Catalogue['faults'][number] | undefined =>
    faults.find((each) => each.kind === values['fault']) ?? faults[0]
  openForm({
    title: 'Inject a fault',
    submit: 'Inject',
    danger: true,
    about: (values) => formOf(values)?.summary ?? '',
    fields: (values) => [
      {
        name: 'fault',
        label: 'Kind',
        type: 'choice',
        required: true,
        choices: faults.map(({ kind }) => [kind, kind]),
      },
      // Prefix the name with the fault kind, so that values do not carry over between kinds.
      ...(formOf(values)?.fields ?? []).map((field): Field => ({
        ...field,
        name: `${formOf(values)?.kind ?? ''} ${field.name}`,
        label: field.name === 'for' ? 'for (at most 1h)' : field.name,
        choices: [
          ...(field.initial === '' ? [['', 'any'] as const] : []),
          ...field.choices.map((each) => [each, each] as const),
        ],
      })),
    ],
    send: async (values) => {
      const kind = values['fault'] ?? ''
      const fields = Object.entries(values).flatMap(([name, value]) => {
        const [, field] = name.split(' ')
        return field === undefined ? [] : [[field, value] as const]
      })
      const result = await sendAction('POST', '/api/faults', { kind, ...Object.fromEntries(fields) })
      if ('done' in result) return result
      return {
        ...result,
        problems: result.problems.map((each) => ({
          ...each,
          field: each.field === 'kind' ? 'fault' : `${kind} ${each.field}`,
        })),
      }
    },
    onDone,
  })
}

/** @param region empty if the stack chooses it */
function confirmationField(region: string, world: string): Field {
  const label = `Type “${region === '' ? world : `region ${region}`}” to confirm`
  return { name: 'confirm', label, type: 'text', required: true }
}

export function openFailbackDialog({ home, world }: DashboardState, onDone: (message: string) => void): void {
  openForm({
    title: `Fail back to region ${home}`,
    submit: 'Fail back',
    danger: true,
    about: () => 'A planned switchover to the home region, which must be caught up. No request fails.',
    fields: () => [confirmationField(home, world)],
    send: (values) => sendAction('POST', '/api/moves', { ...values, kind: 'failback' }),
    onDone,
  })
}

function failoverFields({ regions, mayLoseData, world }: DashboardState, isPlanned: boolean, to = ''): Field[] {
  const kinds = Object.entries({ failover: 'failover: now', switchover: 'switchover: planned' })
  const targets = Object.entries(regions)
    .filter(([, { role }]) => role !== 'primary')
    .map(([region]): [string, string] => [region, `region ${region}`])
  if (!isPlanned) targets.push(['', 'the best standby'])
  const fields: Field[] = [
    { name: 'kind', label: 'How', type: 'choice', required: true, choices: kinds },
    { name: 'to', label: 'To', type: 'choice', required: true, choices: targets },
  ]
  const label = 'Accept losing acknowledged writes (beyond max-loss, or after a disk loss)'
  if (mayLoseData === true && !isPlanned) fields.push({ name: 'acceptDataLoss', label, type: 'yes-no' })
  return [...fields, confirmationField(to, world)]
}

export function openFailoverDialog(state: DashboardState, onDone: (message: string) => void): void {
  openForm({
    title: 'Fail over',
    submit: 'Fail over',
    danger: true,
    about: ({ kind }) =>
      kind === 'switchover'
        ? 'Writes pause briefly and none fails. The target region must be caught up.'
        : 'Fails over immediately, without waiting for the old primary.',
    fields: ({ kind, to }) => failoverFields(state, kind === 'switchover', to),
    send: (values) =>
      sendAction('POST', '/api/moves', { ...values, acceptDataLoss: values['acceptDataLoss'] === 'true' }),
    onDone,
  })
}

export async function openDrillDialog(onDone: (message: string) => void): Promise<void> {
  const { runbooks } = await fetchCatalogue()
  const chosen = (values: Readonly<Record<string, string>>): Catalogue['runbooks'][number] | undefined =>
    runbooks.find((each) => each.name === values['runbook']) ?? runbooks[0]
  openForm({
    title: 'Start a drill',
    submit: 'Start',
    about: (values) => aboutRunbook(chosen(values)),
    fields: (values) => {
      const runbook = chosen(values)
      return [
        {
          name: 'runbook',
          label: 'Runbook',
          type: 'choice',
          required: true,
          initial: runbooks.find(({ name }) => name === 'region-loss')?.name ?? runbooks[0]?.name ?? '',
          choices: runbooks.map(({ name, title }) => [name, `${name}: ${title}`]),
        },
        ...(runbook?.parameters ?? []).map((each): Field => ({
          name: `${runbook?.name ?? ''} ${each.name}`,
          label: each.name,
          type: each.choices.length > 0 ? 'choice' : 'text',
          hint: each.description,
          choices: each.choices.map((value) => [value, value]),
          initial: each.initial,
        })),
        {
          name: 'set',
          label: 'Other values (--set), one per line',
          type: 'lines',
          hint: 'such as objectives.rto=10s or method[0].hold=5s',
        },
        ...((runbook?.otherTopology.length ?? 0) > 0
          ? ([
              {
                name: 'remakeWorld',
                label: 'Take this world down and recreate it with the topology of the runbook',
                type: 'yes-no',
              },
            ] satisfies readonly Field[])
          : []),
      ]
    },
    send: (values) => {
      const runbook = chosen(values)
      const parameters = (runbook?.parameters ?? []).flatMap(({ name, initial }) => {
        const value = values[`${runbook?.name ?? ''} ${name}`] ?? initial
        return value === initial ? [] : [`${name}=${value}`]
      })
      const set = (values['set'] ?? '').split('\n').map((line) => line.trim())
      return sendAction('POST', '/api/drills', {
        runbook: values['runbook'],
        set: [...parameters, ...set.filter((line) => line !== '')],
        remakeWorld: values['remakeWorld'] === 'true',
      })
    },
    onDone,
  })
}

function aboutRunbook(runbook: Catalogue['runbooks'][number] | undefined): string {
  if (runbook === undefined) return ''
  return [
    `${runbook.steps} steps${runbook.asksForApproval ? ', some of which ask for your approval here' : ''}.`,
    ...(runbook.otherTopology.length === 0
      ? []
      : [`This world has a different topology: ${runbook.otherTopology.join('; ')}.`]),
  ].join(' ')
}
