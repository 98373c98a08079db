namespace DEngine.Protocol.Identity;

// An emptied directory is not the voter that it was (Z4).
/// <summary>
/// Identifies a data directory. The identity is chosen at random when the directory is first used, and never changes. A node that restarts with an empty
/// directory gets a new identity and no longer counts as the same voter, because it has lost its votes.
/// </summary>
/// <param name="Value">The random identity, or 0 if unknown.</param>
public readonly record struct NodeIdentity(ulong Value)
{
    /// <summary>Gets the value for an identity that is not yet known or is unused, as with an in-memory log in a test.</summary>
    public static NodeIdentity None => default;

    /// <summary>Gets whether the identity is unknown.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc/>
    public override string ToString() => IsNone ? "unknown" : Value.ToString("x16", System.Globalization.CultureInfo.InvariantCulture);
}
