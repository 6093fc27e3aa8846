module conform-node

go 1.21
