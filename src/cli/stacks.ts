// Registers the stacks. Every entry point but `watch` imports this module first, as does a test that needs a stack.
import { registerStack } from '#plugins/registry.ts'
import { composeStack } from '#stacks/compose/stack.ts'
import { externalStack } from '#stacks/external/stack.ts'
import './database-plugins.ts'
import { plugins } from './plugins.ts'

for (const stack of [...plugins, composeStack, externalStack]) registerStack(stack)
