// `--prices`, for the commands that turn use into money.
import { Option } from 'commander'

export function pricesOption(): Option {
  return new Option('--prices <name|file>', 'a price sheet of prices/ by its name, or a YAML file').default('example')
}
