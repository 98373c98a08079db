using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>What happens to a frame in transit.</summary>
internal enum FateKind : byte
{
    /// <summary>The frame arrives once, on time.</summary>
    Arrives,

    Lost,

    /// <summary>The frame arrives, and a duplicate arrives later.</summary>
    Copied,

    /// <summary>The frame arrives much later than it should.</summary>
    Late,

    /// <summary>The frame arrives with one bit flipped.</summary>
    Corrupted,
}

/// <summary>Describes what happens to one frame.</summary>
/// <param name="Kind">The kind of fate.</param>
/// <param name="Extra">The delay of the duplicate or of the late frame, in addition to the usual delay.</param>
/// <param name="Bit">The index of the bit that is flipped, modulo the frame's length.</param>
internal readonly record struct FrameFate(FateKind Kind, TimeSpan Extra = default, int Bit = 0)
{
    public static FrameFate Arrives => default;
}

/// <summary>
/// Identifies a frame as the <paramref name="Ordinal"/>-th, counting from 1, of its kind and term on its link. As far as possible, a name therefore keeps
/// referring to the same frame when something else is removed from the run.
/// </summary>
/// <param name="From">The sender. Clients have the positions after those of the nodes.</param>
/// <param name="To">The receiver.</param>
/// <param name="Kind">The kind of message, or null for a message from or to a client.</param>
/// <param name="Term">The term in the message, or 0 if it has none.</param>
/// <param name="Ordinal">The one-based number of the frame.</param>
internal readonly record struct FrameName(int From, int To, MessageKind? Kind, long Term, long Ordinal)
{
    /// <summary>A single number that encodes the link, kind and term.</summary>
    public long Subject => ((((((long)From << 8) | (uint)To) << 8) | (byte)(Kind ?? 0)) << 32) + Term;
}
