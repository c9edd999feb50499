// Registers the stacks. Every entry point imports this module first, and so does a test that needs a stack.
import { registerStack } from '#harness/registry.ts'
import { composeStack } from '#stacks/compose/stack.ts'
import { multiWriterStack } from '#stacks/multi-writer/stack.ts'
import { referenceStack } from '#stacks/reference/stack.ts'

registerStack(referenceStack)
registerStack(composeStack)
registerStack(multiWriterStack)
