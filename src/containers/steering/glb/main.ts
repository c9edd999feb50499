// The global load balancer's point of presence in a client area.
import { createAgent } from '../agent.ts'
import { LoadBalancer } from './balancer.ts'

const agent = await createAgent('glb')
const balancer = new LoadBalancer(agent)
await agent.serve(() => balancer.status())
