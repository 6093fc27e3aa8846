"""The transition system of the flush, CBCAST to lists and ABCAST, and the links of the chain that are about it.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`, `spec/multicast/Abcast.tla`,
`spec/checks/proofs/PRMulticasts.tla`.
"""
