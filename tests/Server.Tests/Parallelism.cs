// These tests mostly wait for their nodes, so more of them run concurrently than a small machine has cores.
[assembly: CollectionBehavior(MaxParallelThreads = 3)]
