namespace DEngine.Protocol.Identity;

/// <summary>
/// One life of a data directory, from one start of the node to the next. Made durable in the directory before the node says anything, so a node that
/// remembers a later life recognises an older image of the directory (<see cref="DirectoryStamp.Continues"/>).
/// </summary>
/// <param name="Starts">How often the directory has been started, this time included; 0: not known.</param>
/// <param name="Nonce">Drawn at random at the start: tells two lives of one count apart.</param>
/// <param name="Level">The newest feature level that the program knows by which it is lived; none: not known.</param>
public readonly record struct Incarnation(uint Starts, uint Nonce, FeatureLevel Level = default)
{
    /// <summary>Not known, or not used (tests that don't care).</summary>
    public static Incarnation None => default;

    /// <summary>It is not known yet in which life a node answers, or whether it does; no node is in this one.</summary>
    public static Incarnation NotAsked => new(uint.MaxValue, 0);

    public bool IsNone => Starts == 0;

    /// <summary>Whether it is the same life, whatever is known of its program.</summary>
    public bool Equals(Incarnation other) => Starts == other.Starts && Nonce == other.Nonce;

    public override int GetHashCode() => unchecked((int)(Starts ^ Nonce));

    public override string ToString() => IsNone ? "unknown" : System.FormattableString.Invariant($"{Starts}/{Nonce:x8}");
}
