namespace DEngine.Protocol.Identity;

/// <summary>
/// One run of a node on a data directory, from one startup to the next. It is persisted before the node sends any message, so a peer that remembers a later
/// incarnation can detect a stale copy of the directory (<see cref="DirectoryStamp.Continues"/>).
/// </summary>
/// <param name="Starts">The number of times a node has started on the directory, including this time, or 0 if unknown.</param>
/// <param name="Nonce">A random value that is chosen at startup. It distinguishes two incarnations that have the same startup count.</param>
/// <param name="Level">The highest feature level that the running version of DEngine supports, or <see cref="FeatureLevel.None"/> if unknown.</param>
public readonly record struct Incarnation(uint Starts, uint Nonce, FeatureLevel Level = default)
{
    /// <summary>Gets the value for an incarnation that is unknown or, as in some tests, unused.</summary>
    public static Incarnation None => default;

    /// <summary>
    /// Gets a placeholder for a peer that has not been contacted yet, so that its incarnation and reachability are unknown. No node has this incarnation.
    /// </summary>
    public static Incarnation NotAsked => new(uint.MaxValue, 0);

    /// <summary>Gets whether the incarnation is unknown.</summary>
    public bool IsNone => Starts == 0;

    /// <summary>Returns whether both values identify the same incarnation. <see cref="Level"/> is ignored.</summary>
    public bool Equals(Incarnation other) => Starts == other.Starts && Nonce == other.Nonce;

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((int)(Starts ^ Nonce));

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "unknown" : System.FormattableString.Invariant($"{Starts}/{Nonce:x8}");
}
