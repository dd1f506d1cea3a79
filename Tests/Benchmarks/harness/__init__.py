"""What the benchmarks of scripts/bench share.

A benchmark is a module in Tests/Benchmarks with a function `main(words) -> int`, which returns the exit status. It parses
its options, calls one function of `startup`, and measures.
"""
