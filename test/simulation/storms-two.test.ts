// The second half of the seeds, in a file of its own so that two cores can share the work.
// @module-tag simulation
import '../kit/test-plugins.ts'
import { storms } from './storms.ts'

storms(115, 210)
