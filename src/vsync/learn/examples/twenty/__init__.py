"""Twenty questions, in the seven steps of Birman and Joseph 1987, section 5. Each step builds on the one before."""
