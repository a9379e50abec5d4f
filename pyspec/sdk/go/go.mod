module pyspec

go 1.27
