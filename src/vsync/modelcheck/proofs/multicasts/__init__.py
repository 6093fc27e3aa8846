"""The transition system of the flush, CBCAST to lists and ABCAST, and the links of the chain that are about it.

Spec: `spec/Flush.tla`, `spec/CbcastLists.tla`, `spec/Abcast.tla`, `spec/proofs/PRMulticasts.tla`.
"""
