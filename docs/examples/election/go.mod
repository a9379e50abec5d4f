module election

go 1.27

require pyspec v0.0.0

replace pyspec => ../../../pyspec/sdk/go
