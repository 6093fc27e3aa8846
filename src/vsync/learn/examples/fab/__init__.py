"""Chip fabrication, the first application of Birman and Joseph 1987: three services, in which any process may crash."""
