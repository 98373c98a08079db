namespace DEngine.Protocol.Identity;

/// <summary>
/// One run of a node on a data directory, from one startup to the next. The node persists this value before it sends any message. If the node is ever started
/// on a stale copy of the directory, a peer that remembers a newer run can detect the stale copy (<see cref="DirectoryStamp.Continues"/>).
/// </summary>
/// <param name="Starts">The number of times a node has started on the data directory, including this time, or 0 if unknown.</param>
/// <param name="Nonce">
/// A random value that is chosen at startup. It distinguishes two runs that have the same startup count, such as runs on two copies of a data directory.
/// </param>
/// <param name="Level">
/// The highest feature level (set of formats and commands) that the running version of DEngine supports, or <see cref="FeatureLevel.None"/> if unknown.
/// </param>
public readonly record struct Incarnation(uint Starts, uint Nonce, FeatureLevel Level = default)
{
    /// <summary>Gets the value for an incarnation (one run of a node) that is unknown or, as in some tests, unused.</summary>
    public static Incarnation None => default;

    /// <summary>
    /// Gets a placeholder for a peer that has not been contacted yet, so it is unknown whether the peer is reachable, and which run (incarnation) it is in. No
    /// real node has this value.
    /// </summary>
    public static Incarnation NotAsked => new(uint.MaxValue, 0);

    /// <summary>Gets whether the incarnation (one run of a node) is unknown.</summary>
    public bool IsNone => Starts == 0;

    /// <summary>Returns whether both values identify the same run of a node. <see cref="Level"/> is ignored.</summary>
    public bool Equals(Incarnation other) => Starts == other.Starts && Nonce == other.Nonce;

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((int)(Starts ^ Nonce));

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "unknown" : System.FormattableString.Invariant($"{Starts}/{Nonce:x8}");
}
