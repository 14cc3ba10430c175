// This target has no code. It depends on the programs of `make demo` and `make package`, because `swift build` accepts only one product.
// One build keeps more cores busy than one build for each program.
