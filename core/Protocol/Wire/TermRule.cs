using System.ComponentModel;

namespace DEngine.Protocol.Wire;

/// <summary>In which terms of its sender a message may leave (M1).</summary>
/// <param name="First">The sender has reached this term; anything else is a broken invariant.</param>
/// <param name="IsOnly">In a later term the message is dropped: it would be ignored, and a promise is safer not made.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct TermRule(long First, bool IsOnly)
{
    /// <summary>The message speaks of no term, or of another node's.</summary>
    public static TermRule Any => default;

    /// <summary>From a term on. The sender may be in a later one at the end of the pass.</summary>
    public static TermRule From(long term) => new(term, IsOnly: false);

    /// <summary>In one term.</summary>
    public static TermRule Only(long term) => new(term, IsOnly: true);
}
