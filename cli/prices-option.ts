import { Option } from 'commander'

export function pricesOption(): Option {
  return new Option('--prices <name|file>', 'built-in price sheet name, or a YAML file').default('example')
}
