namespace DEngine.Simulation.Runs;

/// <summary>The outcome of a bit flip.</summary>
internal enum BitFlipOutcome
{
    /// <summary>No bit was flipped, because the node was down or its disk was empty.</summary>
    None,

    /// <summary>
    /// Startup reports nothing about the bit. It is in preallocated space, an older snapshot, or the copy of the term and vote that each startup rewrites.
    /// </summary>
    Harmless,

    /// <summary>Startup or the scrubber repairs the bit from the node's own data, by using a checksum or a second copy.</summary>
    PutRight,

    /// <summary>The data that contains the bit is discarded, and is fetched again from the other nodes.</summary>
    FetchedBack,

    /// <summary>The node fails to start, and reports why.</summary>
    Refused,
}
