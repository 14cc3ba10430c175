import { h, together, useEffect } from '../parts/element.js'
import { resumeSession } from '../state/session.js'
import { ChangeProgress, useChange } from './change.js'

/** @param {string} name */
export const isClusterName = name => /^[a-z0-9][a-z0-9-]*$/.test(name)

/**
 * Follows an operation that makes this node a member. When it ends, the session learns the cluster's name.
 * @param {string | undefined} id
 */
export function useFormation(id) {
  const formation = useChange(id)
  const outcome = formation.value?.outcome
  // The cluster can also exist after a failure, for example if only its volume could not be created.
  useEffect(() => { if (outcome) resumeSession() }, [outcome])
  return formation
}

/** A browser rejects new connections to a node whose certificate has changed, until the user accepts that certificate. */
export const CertificateNote = () => h('p.quiet.after',
  'As a cluster member, this host has a new certificate. If the page stops updating, reload it and accept the certificate.')

/** @param {Followed<ClusterChange>} props */
export const FormationProgress = ({ value: change, problem }) =>
  together(h(ChangeProgress, { change, problem }), change?.outcome !== 'failed' && h(CertificateNote))
